import { describe, expect, it } from "vitest"
import { scaled } from "../../scale.js"
import { agree } from "../model/twin.js"
import { generate } from "./generated.js"
import * as Laws from "./laws.js"

const kinds = generate(1).claims.map(({ name }) => name)

/** Tries a law on generated protocols, and returns the kinds of findings that it has compared. */
const tried = (law: (seed: number, tally: Laws.Tally) => ReadonlyArray<string>, first: number, count: number) => {
  const tally: Laws.Tally = new Map()
  expect(Array.from({ length: count }, (_, i) => law(first + i, tally)).flat()).toEqual([])
  return [...tally.keys()].toSorted()
}

const block = scaled(250)
const timeout = scaled(600_000)

describe.each([0, 1, 2, 3].map((at) => 1 + at * block))("generated protocols from seed %i on", { timeout }, (first) => {
  it("law: allowing more never repairs a violated claim", () => {
    expect(tried(Laws.moreNeverRepairs, first, block)).toEqual(kinds.toSorted())
  })

  it("law: a verdict depends neither on the other claims nor on the mode of the search", () => {
    expect(tried(Laws.modesAgree, first, block)).toContain("noDeadlock")
  })

  it("law: a crash can cut any broadcast short", () => {
    expect(tried(Laws.crashCutsBroadcast, first, block)).toEqual(kinds.toSorted())
  })

  it("law: an adversary can lie in any round", () => {
    expect(tried(Laws.liesInAnyRound, first, block)).toEqual(kinds.toSorted())
  })

  it("law: each run becomes stable", () => {
    expect(tried(Laws.becomesStable, first, block)).toEqual(["eventually"])
  })

  it("law: a violation that needs rounding names an exact tick", () => {
    expect(tried(Laws.roundingIsNamed, first, block)).toEqual(["eventuallyAlways"])
  })
})

it("the plain semantics and the checker find the same states in generated protocols", () => {
  let states = 0
  for (let seed = 1; seed <= scaled(60); seed++) {
    const of = generate(seed)
    const pairs = Object.values(Laws.pairsOf(of))
    states += agree(of.model(pairs[seed % pairs.length]![1]), 600).distinct
  }
  expect(states).toBeGreaterThan(2_000)
})
