/** The benchmarks of examples/ on simulated nodes. */
import { expect, it } from "vitest"
import broadcast from "../../../examples/benchmarks/broadcast.js"
import commit from "../../../examples/benchmarks/commit.js"
import consensus from "../../../examples/benchmarks/consensus.js"
import counters from "../../../examples/benchmarks/counters.js"
import lock from "../../../examples/benchmarks/lock.js"
import search from "../../../examples/benchmarks/search.js"
import sort from "../../../examples/benchmarks/sort.js"

it("a broadcast costs 24, 56 and 576 messages, and takes at most 24, 8 and 1 delays", async () => {
  const { cases } = await broadcast.runPromise({ delay: 100, duration: 1_000 })
  expect(cases.map(({ latency, perOperation, variant }) => [variant, perOperation?.messages, latency?.max])).toEqual([
    ["line", 24, 2_400],
    ["grid", 56, 800],
    ["all", 576, 100]
  ])
})

it.each([consensus, lock, commit, sort, search, counters])("$name runs without errors", async (benchmark) => {
  const { cases } = await benchmark.runPromise({ duration: 300 })
  for (const { completed, errors, perOperation } of cases) {
    expect(errors).toEqual([])
    expect(completed).toBeGreaterThan(0)
    expect(perOperation?.messages).toBeGreaterThan(0)
  }
})
