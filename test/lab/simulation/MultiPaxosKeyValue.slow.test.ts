import { assert, describe, it } from "@effect/vitest"
import * as MultiPaxosKeyValue from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import * as Simulation from "synod/lab/simulation/Simulation"
import { inSoak, isSoak, scaled } from "../../scale.js"
import { mutants } from "../catalogue/mutants/multiPaxos.js"

const options = { duration: 6_000, calm: 6_000, faults: "all", strategy: "random" } as const

describe("Multi-Paxos in the simulator", () => {
  it.each([{ nodes: 4, elect: 2 }, ...inSoak({ nodes: 1 }, { nodes: 3 }, { nodes: 5 }, { nodes: 5, elect: 4 })])(
    "all faults, $nodes nodes, electing quorums of $elect: every invariant holds after every step, every history is linearizable",
    (shape) => {
      const summary = Simulation.runSeeds(MultiPaxosKeyValue.make(shape), 1, scaled(1, 4), options)
      assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
      assert.isAbove(summary.counters.crashes, 0)
      assert.isAbove(summary.operations, 100)
    }
  )

  it("a follower that restarts receives entries again that its disk already has, because it does not know that they match", () => {
    const scenario = MultiPaxosKeyValue.make({ nodes: 3 })
    for (const seed of [95, ...inSoak(97, 99)]) {
      assert.deepStrictEqual(
        Simulation.run(scenario, { ...options, duration: 8_000, calm: 5_000, seed }).violations,
        []
      )
    }
  })

  it("with frequent snapshots and no tail, leaders adopt logs and followers catch up from images", () => {
    const shape = { nodes: 3, maxEntriesPerMessage: 1, snapshotEvery: 5, snapshotTail: 0, clients: 12 }
    const summary = Simulation.runSeeds(MultiPaxosKeyValue.make(shape), 1, scaled(1, 4), options)
    assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
  })

  it("every invariant holds if the application creates images late, twice or for another index, also while the membership changes", () => {
    for (const shape of [{ snapshotEvery: 5, snapshotTail: 0 }, { joiners: 2, operators: 2 }]) {
      const summary = Simulation.runSeeds(
        MultiPaxosKeyValue.make({ nodes: 3, imaging: 600, ...shape }),
        1,
        scaled(1, 3),
        options
      )
      assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
      assert.isAbove(summary.operations, 100)
    }
  })

  it("the membership changes, up to all members: every invariant holds after every step, every history is linearizable", () => {
    const scenario = MultiPaxosKeyValue.make({ nodes: 3, joiners: 2, operators: 2 })
    const summary = Simulation.runSeeds(scenario, 1, scaled(1, 4), options)
    assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
    assert.isAbove(summary.counters.crashes, 0)
  })

  it("a follower that restarted with less than it had accepted, and received an image, is sent the rest", () => {
    const scenario = MultiPaxosKeyValue.make({ nodes: 3, joiners: 2, operators: 2 })
    const run = { seed: 2343, duration: 6_000, calm: 5_000, faults: "all", strategy: "random" } as const
    assert.deepStrictEqual(Simulation.run(scenario, run).violations, [])
  })

  it("a node that has decided all of a log leads, although another accepted its stop sign again in a later ballot", () => {
    const scenario = MultiPaxosKeyValue.make({ nodes: 3, joiners: 2, operators: 2 })
    const run = { seed: 3842, duration: 6_000, calm: 6_000, faults: "all", strategy: "random" } as const
    assert.deepStrictEqual(Simulation.run(scenario, run).violations, [])
  })

  it("invalid parameters are rejected with a line that names them", () => {
    const refusals: ReadonlyArray<readonly [{ readonly [name: string]: number | string }, string]> = [
      [{}, "nodes: is missing"],
      [{ nodes: 3, elect: 4 }, "elect: must be at most 3, the nodes"],
      [{ nodes: 3, bug: "R1" }, "bug: unknown name \"R1\""]
    ]
    for (const [given, line] of refusals) assert.strictEqual(MultiPaxosKeyValue.fromParameters(given), line)
  })
})

describe("planted bugs of Multi-Paxos", () => {
  it.each(mutants)("$name: $bug", ({ found, name }) => {
    const { faults, plan, property, seed, ...shape } = found
    const run = {
      seed,
      faults,
      duration: 10_000,
      calm: 4_000,
      strategy: "random",
      ...(plan === undefined ? {} : { plan })
    } as const
    const report = Simulation.run(MultiPaxosKeyValue.make({ ...shape, bug: name }), run)
    assert.include(report.violations.map((violation) => violation.property), property)
    // without the bug the run does not end early, so it takes most of the time
    if (isSoak) assert.deepStrictEqual(Simulation.run(MultiPaxosKeyValue.make(shape), run).violations, [])
  })
})
