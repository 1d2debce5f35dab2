import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/scenarios/Catalog"
import * as Lock from "synod/lab/catalogue/scenarios/Lock"
import * as Simulation from "synod/lab/simulation/Simulation"
import { scaled, sized } from "../../scale.js"

const options = { duration: 3_000, calm: 6_000, faults: "all", strategy: "random" } as const

describe("the lock machine in the simulator", () => {
  it("law: under every fault a lock has one holder, every user gets it, and nothing remains", () => {
    const { counters, failures, operations } = Simulation.runSeeds(Lock.make({ nodes: 3 }), 1, scaled(3, 25), options)
    expect(failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
    expect(operations).toBeGreaterThan(sized(300, 1_000))
    expect(Math.min(counters.crashes, counters.dropped, counters.partitions)).toBeGreaterThan(0)
  })

  it.each(Lock.bugs)("finds the planted bug %s", (bug) => {
    const scenario = Lock.fromParameters({ nodes: 3, bug })
    if (typeof scenario === "string") throw new Error(scenario)
    const seeds = Array.from({ length: 20 }, (_, i) => i + 1)
    expect(seeds.some((seed) => Simulation.run(scenario, { ...options, seed }).violations.length > 0)).toBe(true)
  })

  it("rejects invalid parameters with a line that names them", () => {
    expect(Catalog.open("lock", { nodes: 3, names: 0 })).toBe(
      "parameters: names: must be an integer of at least 1, got 0"
    )
    expect(Catalog.open("lock", { nodes: 3, bug: "life-is-node" })).toBe(
      "parameters: bug: unknown name \"life-is-node\""
    )
  })
})
