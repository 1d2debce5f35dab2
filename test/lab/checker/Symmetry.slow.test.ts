import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { encode } from "synod/core/Canonical"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import { check, start } from "synod/lab/checker/Checker"
import type { ActionModel, Assignment } from "synod/lab/model/ActionModel"
import { assign, make } from "synod/lab/model/ActionModel"
import { group, permuteState } from "synod/lab/model/Symmetry"
import { property } from "../../properties.js"
import { scaled } from "../../scale.js"

type Variables = {
  readonly [at: `at.${string}`]: number
  readonly [likes: `likes.${string}`]: string | undefined
  readonly leader: string | undefined
  readonly members: ReadonlySet<string>
  readonly votes: ReadonlyMap<string, string>
}

const names = ["a", "b", "c", "d"]

const set = <K extends `at.${string}` | `likes.${string}`>(name: K, value: Variables[K]): Assignment<Variables> =>
  assign(name, value)

/** This rule lets names like each other freely. A circle of four and two pairs then look the same to each name. */
const freely = 7

/** What one name may do to another. The rules are the same for all names. */
const rules: ReadonlyArray<(v: Variables, i: string, j: string) => Assignment<Variables> | undefined> = [
  (v, i) => v[`at.${i}`]! < 2 ? set(`at.${i}`, v[`at.${i}`]! + 1) : undefined,
  (v, i) => v.leader === undefined && v[`at.${i}`] === 1 ? { leader: i } : undefined,
  (v, i, j) => v.leader === i && i !== j ? { leader: j } : undefined,
  (v, i) => v.leader !== i && v.members.size < 2 ? { members: new Set([...v.members, i]) } : undefined,
  (v, i, j) => v.members.has(i) && i !== j && v.votes.size < 2 ? { votes: new Map([...v.votes, [i, j]]) } : undefined,
  (v, i, j) => i !== j && v[`likes.${j}`] === undefined ? set(`likes.${i}`, j) : undefined,
  (v, i, j) => v[`likes.${i}`] === j && v[`at.${j}`] === 2 ? set(`likes.${j}`, i) : undefined,
  (v, i, j) => i !== j && v[`likes.${i}`] === undefined ? set(`likes.${i}`, j) : undefined
]

const anyModel = (size: number, chosen: ReadonlyArray<number>): ActionModel<Variables> => {
  const all = names.slice(0, size)
  const initial = {
    ...Object.fromEntries(all.map((i) => [`at.${i}`, 0])),
    ...Object.fromEntries(all.map((i) => [`likes.${i}`, undefined])),
    leader: undefined,
    members: new Set<string>(),
    votes: new Map<string, string>()
  } as Variables
  return make<Variables>({
    name: "any",
    initial: [initial],
    actions: chosen.map((rule) => ({
      name: `rule ${rule}`,
      reads: Object.keys(initial) as Array<keyof Variables & string>,
      step: (v) => all.flatMap((i) => all.flatMap((j) => rules[rule]!(v, i, j) ?? []))
    })),
    properties: [],
    symmetry: [all]
  })
}

/** Maximum number of states for the reference search. */
const most = 600

/** Simple reference search: renames every state in all ways, and identifies an orbit by the smallest encoding. */
const orbitsOf = <V extends { readonly [name: string]: unknown }>(model: ActionModel<V>) => {
  const images = group(model.symmetry ?? [])
  const sizes = new Map<string, number>()
  const seen = new Set<string>()
  const queue: Array<V> = []
  const offer = (state: V): void => {
    if (seen.has(encode(state))) return
    seen.add(encode(state))
    queue.push(state)
    const orbit = images.map((image) => encode(permuteState(state, image))).reduce((a, b) => a < b ? a : b)
    sizes.set(orbit, (sizes.get(orbit) ?? 0) + 1)
  }
  model.initial.forEach(offer)
  for (let state = queue.pop(); state !== undefined && seen.size <= most; state = queue.pop()) {
    for (const { step } of model.actions) for (const next of step(state)) offer({ ...state, ...next })
  }
  return { orbits: sizes.size, states: seen.size }
}

describe("symmetry", () => {
  property(
    "law: the stored states are exactly the orbits, and nothing else changes",
    [
      FastCheck.integer({ min: 1, max: 4 }),
      FastCheck.subarray(rules.slice(0, freely).map((_, i) => i), { minLength: 1, maxLength: 4 })
    ],
    ([size, chosen]) => {
      const model = anyModel(size, chosen)
      const twin = orbitsOf(model)
      FastCheck.pre(twin.states <= most)
      const plain = check(model)
      const reduced = check(model, { symmetry: true })
      expect(plain.distinctStates).toBe(twin.states)
      expect(reduced.distinctStates).toBe(twin.orbits)
      expect(reduced.depth).toBe(plain.depth)
    },
    { fastCheck: { numRuns: scaled(20, 80), seed: 7 } }
  )

  it("law: states that look the same to each name but are not renamings of each other are different orbits", () => {
    const model = anyModel(4, [freely])
    const { coveredStates, distinctStates } = check(model, { symmetry: true })
    expect({ states: coveredStates, orbits: distinctStates }).toEqual(orbitsOf(model))
    expect([distinctStates, coveredStates]).toEqual([19, 256])
  })

  it("law: each orbit counts once, also depth first and when a search is continued", () => {
    const model = twoPhaseCommit(5)
    const deep = check(model, { symmetry: true, order: "depth" })
    expect([deep.distinctStates, deep.coveredStates]).toEqual([314, 8_832])
    const paused = start(model, { symmetry: true })
    expect(paused.run({ maxStates: 50 }).end).toBe("states")
    expect(paused.run({ maxStates: 120 }).coveredStates).toBeLessThan(8_832)
    const { coveredStates, distinctStates } = paused.run()
    expect([distinctStates, coveredStates]).toEqual([314, 8_832])
  })

  it("law: verdicts and lengths of traces are those of the whole space, and a trace is a run of the model", () => {
    for (const mutant of [undefined, "commit-at-first", "abort-when-prepared"] as const) {
      const model = twoPhaseCommit(4, mutant)
      const plain = check(model)
      const reduced = check(model, { symmetry: true })
      expect(reduced.distinctStates).toBeLessThan(plain.distinctStates / 5)
      expect(reduced.properties.map(({ trace, verdict }) => [verdict, trace?.length]))
        .toEqual(plain.properties.map(({ trace, verdict }) => [verdict, trace?.length]))
      for (const { trace = [] } of reduced.properties) {
        trace.slice(1).forEach(({ state }, i) => {
          const before = trace[i]!.state
          const successors = model.actions.flatMap(({ step }) => step(before).map((next) => ({ ...before, ...next })))
          expect(successors.map(encode)).toContain(encode(state))
        })
      }
    }
  })

  it("law: a model that treats its names differently is refused, with an example", () => {
    const favourite = anyModel(3, [0, 1])
    const [{ step, ...action }, ...others] = favourite.actions as [
      typeof favourite.actions[0],
      typeof favourite.actions[0]
    ]
    const byOrder = { ...action, step: (v: Variables) => step(v).filter((next) => !("at.c" in next) || v["at.a"]! > 0) }
    expect(() => check({ ...favourite, actions: [byOrder, ...others] }, { symmetry: true }))
      .toThrow(
        /^any treats [ab] and [bc] differently, although .*: its successors differ by rule [01] in \{/
      )
    const claim = { name: "a leads", kind: "sometimes", holds: (v: Variables) => v.leader === "a" } as const
    expect(() => check({ ...favourite, properties: [claim] }, { symmetry: true }))
      .toThrow(/^any treats a and b differently, although .*: property a leads differs in \{/)
    expect(check({ ...favourite, properties: [claim] }).properties[0]!.verdict).toBe("holds")
  })

  it("law: a model without symmetry is refused, and so is one with a name in two classes", () => {
    const model = anyModel(2, [0])
    expect(() => check({ ...model, symmetry: undefined }, { symmetry: true })).toThrow("any declares no symmetry")
    expect(() => check({ ...model, symmetry: [["a", "b"], ["b"]] }, { symmetry: true })).toThrow("appears twice")
  })
})
