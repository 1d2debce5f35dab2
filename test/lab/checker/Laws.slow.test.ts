import { describe, expect, it } from "vitest"
import { scaled } from "../../scale.js"
import { agree } from "../model/twin.js"
import { generate } from "./generated.js"
import * as Laws from "./laws.js"

const kinds = generate(1).claims.map(({ name }) => name)

/** Tries a law on generated protocols, and returns the kinds of findings that it has compared. */
const tried = async (law: (seed: number, tally: Laws.Tally) => ReadonlyArray<string>, first: number, count: number) => {
  const tally: Laws.Tally = new Map()
  for (let seed = first; seed < first + count; seed++) {
    expect(law(seed, tally)).toEqual([])
    // vitest fails a run if a worker reads no message for a minute
    await new Promise((resolve) => setImmediate(resolve))
  }
  return [...tally.keys()].toSorted()
}

const block = scaled(250)
const timeout = scaled(600_000)

describe.each([0, 1, 2, 3].map((at) => 1 + at * block))("generated protocols from seed %i on", { timeout }, (first) => {
  it("law: allowing more never repairs a violated claim", async () => {
    expect(await tried(Laws.moreNeverRepairs, first, block)).toEqual(kinds.toSorted())
  })

  it("law: a verdict depends neither on the other claims nor on the mode of the search", async () => {
    expect(await tried(Laws.modesAgree, first, block)).toContain("noDeadlock")
  })

  it("law: a crash can cut any broadcast short", async () => {
    expect(await tried(Laws.crashCutsBroadcast, first, block)).toEqual(kinds.toSorted())
  })

  it("law: an adversary can lie in any round", async () => {
    expect(await tried(Laws.liesInAnyRound, first, block)).toEqual(kinds.toSorted())
  })

  it("law: each run becomes stable", async () => {
    expect(await tried(Laws.becomesStable, first, block)).toEqual(["eventually"])
  })

  it("law: a violation that needs rounding names an exact tick", async () => {
    expect(await tried(Laws.roundingIsNamed, first, block)).toEqual(["eventuallyAlways"])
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
