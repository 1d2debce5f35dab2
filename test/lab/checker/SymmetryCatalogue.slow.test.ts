/**
 * Compares checks with and without symmetry, for every small model of the catalogue that declares a symmetry, and for
 * its mutants.
 */
import { describe, expect, it } from "@effect/vitest"
import type { Limits, Report } from "synod/lab/checker/Checker"
import { check, checkSystem } from "synod/lab/checker/Checker"
import { isLiveness } from "synod/lab/model/Property"
import * as Catalog from "../../models/Catalog.js"
import { isSoak, sized } from "../../scale.js"

/**
 * Maximum number of states without symmetry. Larger models are searched in both ways up to the depth that this limit
 * reaches.
 */
const most = sized(400, 8_000)

/**
 * In this model, two votes of one term may wait for one write. A renaming does not keep their order, so 6 of 2,659
 * states are counted differently.
 */
const merging = "raft R4-votes-twice"

const planted = ["vanlightly-raft commit-alone", "two-phase-commit commit-at-first", "raft R3-hasty-candidate"]

type Run = (symmetry: boolean, limits: Limits) => Report<unknown>

/**
 * Returns how to check a model, or undefined if it has no symmetry. Properties of whole runs are left out, because
 * symmetry does not support them.
 */
const runOf = (entry: Catalog.Entry, mutant: string | undefined): Run | undefined =>
  Catalog.build<Run | undefined>(
    entry,
    { mutant },
    {
      actions: (model) => {
        const safe = { ...model, properties: model.properties.filter((one) => !isLiveness(one)) }
        return (model.symmetry ?? []).length === 0
          ? undefined
          : (symmetry, limits) => check(safe, { symmetry, ...limits })
      },
      system: (model) => {
        const safe = { ...model, properties: model.properties.filter((one) => !isLiveness(one)) }
        return (model.symmetry?.classes ?? []).length === 0
          ? undefined
          : (symmetry, limits) => checkSystem(safe, { symmetry, ...limits })
      }
    }
  )

const said = ({ properties }: Report<unknown>) =>
  properties.map(({ name, trace, verdict }) => ({ name, verdict, steps: trace?.length }))

describe("symmetry of the catalogue", () => {
  const compared: Array<string> = []

  for (const entry of Catalog.entries) {
    for (const mutant of [undefined, ...Object.keys(entry.mutants)]) {
      const name = mutant === undefined ? entry.name : `${entry.name} ${mutant}`
      // a planted bug changes one rule of a model, so a few of them stand for the others
      if (!isSoak && mutant !== undefined && !planted.includes(name)) continue
      const run = runOf(entry, mutant)
      if (run === undefined) continue
      it(`law: ${name}: equal verdicts and lengths of traces, and the sizes of the orbits add up`, () => {
        const first = run(false, { maxStates: most })
        const limits = first.end === "states" ? { maxDepth: first.finishedDepth } : {}
        const plain = first.end === "states" ? run(false, limits) : first
        const reduced = run(true, limits)
        expect(reduced.end).toBe(plain.end)
        if (plain.end === "failed") {
          // a handler throws at every node
          return expect(reduced.failure!.trace.length).toBe(plain.failure!.trace.length)
        }
        expect(said(reduced)).toEqual(said(plain))
        const expanded = plain.distinctStates - plain.frontier
        expect(reduced.coveredStates).toBeLessThanOrEqual(expanded)
        if (name !== merging) expect(reduced.coveredStates).toBe(expanded)
        expect(reduced.depth).toBe(plain.depth)
        expect(reduced.distinctStates).toBeLessThan(plain.distinctStates)
        compared.push(name)
      })
    }
  }

  it("many models are compared", () => {
    expect(compared).toEqual(
      expect.arrayContaining(["two-phase-commit", "synod", "vanlightly-raft commit-alone", "alternating-bit", "echo"])
    )
    expect(compared.length).toBeGreaterThan(sized(8, 15))
  })
})
