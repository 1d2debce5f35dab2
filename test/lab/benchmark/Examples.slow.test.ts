/** The benchmarks of examples/ on simulated nodes. */
import type { Benchmark } from "synod/lab"
import { expect, it } from "vitest"

const load = async (name: string): Promise<Benchmark.Benchmark> =>
  (await import(`../../../examples/benchmarks/${name}.ts`)).default

it("a broadcast costs 24, 56 and 576 messages, and takes at most 24, 8 and 1 delays", async () => {
  const { cases } = await (await load("broadcast")).runPromise({ delay: 100, duration: 1_000 })
  expect(cases.map(({ latency, perOperation, variant }) => [variant, perOperation?.messages, latency?.max])).toEqual([
    ["line", 24, 2_400],
    ["grid", 56, 800],
    ["all", 576, 100]
  ])
})

it.each(["consensus", "lock", "commit", "sort", "search", "counters"])("%s runs without errors", async (name) => {
  const { cases } = await (await load(name)).runPromise({ duration: 300 })
  for (const { completed, errors, perOperation } of cases) {
    expect(errors).toEqual([])
    expect(completed).toBeGreaterThan(0)
    expect(perOperation?.messages).toBeGreaterThan(0)
  }
})
