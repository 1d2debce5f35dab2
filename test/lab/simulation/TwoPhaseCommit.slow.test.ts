import { describe, expect, it } from "@effect/vitest"
import { bugs } from "synod/lab/catalogue/checked/TwoPhaseCommitBugs"
import * as TwoPhaseCommit from "synod/lab/catalogue/scenarios/TwoPhaseCommit"
import * as Simulation from "synod/lab/simulation/Simulation"
import { inSoak, scaled } from "../../scale.js"

const options = { duration: 6_000, calm: 6_000, strategy: "random" } as const

describe("a bank with two-phase commit in the simulator", () => {
  it.each([1, 3, ...inSoak(4)])(
    "all faults, %i nodes: one decision per transaction, no transaction stays in doubt, and no money is created",
    (nodes) => {
      const summary = Simulation.runSeeds(TwoPhaseCommit.make({ nodes }), 1, scaled(4, 12), {
        ...options,
        faults: "all"
      })
      expect(summary.failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
      expect(summary.counters.crashes).toBeGreaterThan(0)
      expect(summary.operations).toBeGreaterThan(100)
    }
  )
})

/** For each bug: a seed that finds it with 3 nodes and all faults, and the violated property. */
const found: { readonly [bug: string]: readonly [seed: number, property: string] } = {
  "no-is-yes": [1, "AC1"],
  "yes-is-no": [1, "Progress"],
  "counts-votes-twice": [4, "AC1"],
  "abort-in-doubt": [1, "AC1"],
  "forget-promise": [2, "Money"],
  "forget-commit": [15, "AC1"],
  "forget-outcome": [1, "AC1"],
  "forget-epoch": [27, "AC1"],
  "hasty-vote": [1, "Money"],
  "hasty-commit": [71, "AC1"],
  "no-vote-timeout": [1, "AC5"],
  "no-inquiry": [1, "AC5"],
  "silent-coordinator": [1, "AC5"],
  "answers-before-recovery": [1, "AC1"],
  "error-after-commit": [1, "AC1"],
  "runs-again": [1, "AC1"]
}

/**
 * These bugs need features that the bank does not have (participants that only read, a log that decides), or a very
 * rare case: a peer that refuses, crashes, and is asked again.
 */
const elsewhere = ["refuses-after-restart", "leaves-after-decision", "unlogged-refusal"]

describe("planted bugs of two-phase commit", () => {
  it.each(Object.entries(found))("%s", (bug, [seed, property]) => {
    const run = { ...options, seed, faults: "all" } as const
    const { violations } = Simulation.run(TwoPhaseCommit.make({ nodes: 3, bug }), run)
    expect(violations.map((violation) => violation.property)).toContain(property)
  })

  it("are all found by a seed, except those that only the checker can find", () => {
    expect([...Object.keys(found), ...elsewhere].toSorted()).toEqual(bugs.map(({ name }) => name).toSorted())
  })
})
