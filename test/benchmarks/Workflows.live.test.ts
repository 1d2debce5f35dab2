/** The cases of workflows give the expected results, and their client notices wrong ones. */
import { expect, it } from "vitest"
import { choose } from "../../benchmarks/harness/Choice.js"
import { workflowGroups } from "../../benchmarks/suites/durable/workflows/index.js"
import { start } from "../../benchmarks/suites/durable/workflows/synod.js"
import { executing, next, type Order, shape } from "../../benchmarks/suites/durable/workflows/workload.js"

/** An engine in memory. `positionsOf` gives the activities that it runs, instead of the right ones. */
const roundWith = (n: number, { positionsOf = (all: Array<number>) => all, remembers = true }) => {
  const results = new Map<number, number>()
  const seen = { starts: 0, running: 0, most: 0 }
  const execute = async ({ id, length }: Order) => {
    if (remembers && results.has(id)) return results.get(id)!
    seen.most = Math.max(seen.most, ++seen.running)
    await Promise.resolve()
    seen.running--
    const positions = positionsOf(Array.from({ length }, (_, i) => i))
    seen.starts += positions.length
    return results.set(id, positions.reduce((value, position) => next(value, position), id)).get(id)!
  }
  return executing({ execute, repeat: execute, starts: async () => seen.starts })(n)
    .then(({ checksum }) => ({ checksum, most: seen.most }))
}

it("a round has the given number of activities, and keeps its executions in flight", async () => {
  expect(await roundWith(1_005, {})).toEqual({ checksum: "1005", most: shape.inFlight })
})

it("a round notices activities that are missing or in another order, and a result that is forgotten", async () => {
  await expect(roundWith(20, { positionsOf: (all) => all.slice(1) })).rejects.toThrow("it must be")
  await expect(roundWith(20, { positionsOf: (all) => all.toReversed() })).rejects.toThrow("it must be")
  expect((await roundWith(20, { remembers: false })).checksum).toBe("30")
})

it("our engine begins each activity of a round once", async () => {
  const { run, stop } = await start("on disk")
  try {
    expect((await run(25)).checksum).toBe("25")
  } finally {
    await stop?.()
  }
})

it("one command selects all cases", () => {
  const chosen = choose({ suites: ["durable"], against: [], cases: ["workflows"] }, true)
  expect(chosen.map(({ group }) => group.name)).toEqual(workflowGroups.map(({ name }) => name))
})
