import { assert, describe, it } from "@effect/vitest"
import { bugs } from "synod/lab/catalogue/checked/SharedLog"
import * as SharedLogKeyValue from "synod/lab/catalogue/scenarios/SharedLogKeyValue"
import * as Simulation from "synod/lab/simulation/Simulation"
import { scaled, seedsTo } from "../../scale.js"

const options = { duration: 5_000, calm: 6_000, faults: "all", strategy: "random" } as const

describe("replicas on a shared log in the simulator", () => {
  it.each([{ nodes: 1 }, { nodes: 3 }, { nodes: 3, snapshotEvery: 5, clients: 8 }])(
    "all faults, $nodes nodes, a snapshot every $snapshotEvery entries: equal states, and every history is linearizable",
    (shape) => {
      const summary = Simulation.runSeeds(SharedLogKeyValue.make(shape), 1, scaled(1, 3), options)
      assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
      assert.isAbove(summary.counters.crashes, 0)
      assert.isAbove(summary.operations, 100)
    }
  )

  it.each(Object.keys(bugs))("finds the planted bug %s", (bug) => {
    const scenario = SharedLogKeyValue.make({ nodes: 3, bug })
    assert.isTrue(seedsTo(30).some((seed) => Simulation.run(scenario, { ...options, seed }).violations.length > 0))
  })

  it("rejects invalid parameters with a line that names them", () => {
    assert.strictEqual(SharedLogKeyValue.fromParameters({}), "nodes: is missing")
    assert.strictEqual(SharedLogKeyValue.fromParameters({ nodes: 3, bug: "R1" }), "bug: unknown name \"R1\"")
  })
})
