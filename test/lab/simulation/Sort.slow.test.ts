import { describe, expect, it } from "@effect/vitest"
import type { Mutant } from "synod/lab/catalogue/checked/SortBugs"
import * as Sort from "synod/lab/catalogue/scenarios/Sort"
import * as Simulation from "synod/lab/simulation/Simulation"
import { inSoak } from "../../scale.js"

const options = { duration: 3_000, calm: 3_000, faults: "all", strategy: "random" } as const

describe("sorting in the simulator", () => {
  it.each([1, 3, ...inSoak(4)])("%i nodes: every answered job has a sorted output, under all faults", (nodes) => {
    const summary = Simulation.runSeeds(Sort.make({ nodes }), 1, 8, options)
    expect(summary.failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
    expect(summary.operations).toBeGreaterThan(50)
    expect(summary.counters.crashes).toBeGreaterThan(0)
  })

  const found: ReadonlyArray<readonly [bug: Mutant, seed: number, property: string]> = [
    ["seed-merge", 1, "Exchange"],
    ["old-attempt", 22, "Exchange"],
    ["early-end", 1, "Exchange"],
    ["equal-keys", 1, "Exchange"],
    ["hidden-restart", 20, "Sorted"]
  ]
  it.each(found)("finds the planted bug %s with seed %i, as a violation of %s", (bug, seed, property) => {
    const { violations } = Simulation.run(Sort.make({ nodes: 3, bug }), { ...options, seed })
    expect(violations.map((violation) => violation.property)).toContain(property)
  })
})
