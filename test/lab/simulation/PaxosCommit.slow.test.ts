import { describe, expect, it } from "@effect/vitest"
import type { Mutant } from "synod/lab/catalogue/checked/PaxosCommitBugs"
import * as PaxosCommit from "synod/lab/catalogue/scenarios/PaxosCommit"
import * as Simulation from "synod/lab/simulation/Simulation"
import { inSoak, scaled } from "../../scale.js"

const options = { duration: 6_000, calm: 6_000, faults: "all", strategy: "random" } as const

describe("Paxos Commit in the simulator", () => {
  it.each([[1, 0], [3, 0], [3, 1], ...inSoak<[number, number]>([5, 2])])(
    "%i nodes, f = %i: atomic under all faults, and no transaction stays in doubt",
    (nodes, f) => {
      const summary = Simulation.runSeeds(PaxosCommit.make({ nodes, f }), 1, scaled(2, 5), options)
      expect(summary.failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
      expect(summary.operations).toBeGreaterThan(100)
      expect(summary.counters.crashes).toBeGreaterThan(0)
    }
  )

  const found: ReadonlyArray<readonly [bug: Mutant, seed: number, property: string]> = [
    ["own-wish", 4, "AC1"],
    ["silence-is-yes", 1, "AC1"],
    ["counts-twice", 3, "AC1"],
    ["coordinator-decides", 7, "AC1"],
    ["nobody-leads", 1, "Truncation"],
    ["forget-abort", 1, "AC5"]
  ]
  it.each(found)("finds the planted bug %s with seed %i, as a violation of %s", (bug, seed, property) => {
    const { violations } = Simulation.run(PaxosCommit.make({ nodes: 3, bug }), { ...options, seed })
    expect(violations.map((violation) => violation.property)).toContain(property)
  })
})
