/**
 * Checks liveness on graphs of up to eight places against a second simple reference. An infinite fair run stays in a
 * strongly connected set of places that satisfies all fairness. The reference tries all sets.
 */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { alternatingBit } from "synod/lab/catalogue/published/AlternatingBit"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import { check, start } from "synod/lab/checker/Checker"
import { Narrow, Wide } from "synod/lab/checker/internal/tables/Columns"
import type { Property } from "synod/lab/model/ActionModel"
import type { FairActions, Strength } from "synod/lab/model/Fairness"
import { scaled, sized } from "../../scale.js"
import type { Edge, Graph, Place } from "./lassos.js"
import { falseAlarm, modelOf } from "./lassos.js"

const most = 8
const has = (set: number, place: number) => (set & (1 << place)) !== 0

interface Example extends Graph {
  readonly p: number
  readonly q: number
  /** Places outside the boundary. */
  readonly beyond: number
}

const anyExample: FastCheck.Arbitrary<Example> = FastCheck.record({
  initial: FastCheck.subarray([0, 1], { minLength: 1 }),
  edges: FastCheck.array(
    FastCheck.record({
      from: FastCheck.nat(most - 1),
      action: FastCheck.constantFrom("a", "b", "c", "d"),
      to: FastCheck.nat(most - 1)
    }),
    { minLength: 4, maxLength: 22, size: "max" }
  ),
  kinds: FastCheck.option(
    FastCheck.array(
      FastCheck.record({
        kind: FastCheck.constantFrom<Strength>("weak", "strong"),
        actions: FastCheck.subarray(["a", "b", "c", "d"], { minLength: 1 })
      }),
      { maxLength: 4 }
    )
  ),
  p: FastCheck.nat(255),
  q: FastCheck.nat(255),
  beyond: FastCheck.oneof({ weight: 3, arbitrary: FastCheck.constant(0) }, FastCheck.nat(255))
}).map(({ beyond, kinds, ...rest }) => ({
  ...rest,
  beyond: beyond & ~3,
  fairness: kinds?.map(({ actions, kind }) => ({
    kind,
    actions: actions.filter((name) => rest.edges.some(({ action }) => action === name))
  }))
}))

/** Whether a fair run can stay forever in this set of reachable places. */
const isFairSet = (edges: ReadonlyArray<Edge>, classes: ReadonlyArray<FairActions>, set: number): boolean => {
  const places = Array.from({ length: most }, (_, place) => place).filter((place) => has(set, place))
  const inside = edges.filter(({ from, to }) => from !== to && has(set, from) && has(set, to))
  const spread = (ways: ReadonlyArray<readonly [number, number]>) => closure(1 << places[0]!, ways, set) === set
  if (!spread(inside.map(({ from, to }) => [from, to])) || !spread(inside.map(({ from, to }) => [to, from]))) {
    return false
  }
  return classes.every(({ actions, kind }) => {
    if (inside.some(({ action }) => actions.includes(action))) return true
    const isPossible = (place: number) =>
      edges.some(({ action, from, to }) => from === place && to !== place && actions.includes(action))
    return kind === "weak" ? !places.every(isPossible) : !places.some(isPossible)
  })
}

const closure = (from: number, ways: ReadonlyArray<readonly [number, number]>, within: number): number => {
  let set = from & within
  for (let before = -1; before !== set;) {
    before = set
    for (const [a, b] of ways) if (has(set, a) && has(within, b)) set |= 1 << b
  }
  return set
}

/** The verdict on each property, found by trying all sets. */
const verdictsOf = ({ beyond, edges, fairness, initial, p, q }: Example): Record<string, string> => {
  const all = (1 << most) - 1
  const ways = edges.map(({ from, to }) => [from, to] as const)
  const begin = initial.reduce((set, place) => set | (1 << place), 0)
  const reached = closure(begin, ways, all & ~beyond)
  const classes = fairness ?? [{ kind: "weak" as const, actions: edges.map(({ action }) => action) }]
  const fair: Array<number> = []
  for (let set = 1; set <= all; set++) if ((set & ~reached) === 0 && isFairSet(edges, classes, set)) fair.push(set)
  const stays = (region: number) => fair.some((set) => (set & ~region) === 0)
  const isCut = closure(begin, ways, all) !== reached
  const verdict = (isViolated: boolean, isTested = fair.length > 0) =>
    isViolated ? "violated" : isCut && !isTested ? "unknown" : "holds"
  return {
    eventually: verdict(stays(closure(begin & ~p, ways, reached & ~p)), (reached & p) !== 0),
    leadsTo: (reached & p) === 0
      ? "unknown"
      : verdict(stays(closure(reached & p & ~q, ways, reached & ~q)), (closure(p, ways, reached) & q) !== 0),
    infinitelyOften: verdict(stays(reached & ~p)),
    eventuallyAlways: verdict(fair.some((set) => (set & ~p) !== 0))
  }
}

const claims = ({ p, q }: Example): ReadonlyArray<Property<Place>> => [
  { name: "eventually", kind: "eventually", holds: ({ at }) => has(p, at) },
  { name: "leads to", kind: "leadsTo", from: ({ at }) => has(p, at), to: ({ at }) => has(q, at) },
  { name: "infinitely often", kind: "infinitelyOften", holds: ({ at }) => has(p, at) },
  { name: "eventually always", kind: "eventuallyAlways", holds: ({ at }) => has(p, at) }
]

describe("liveness agrees with a search over all sets of places", () => {
  it("for several properties at once, in one run or several, breadth and depth first, within a boundary", async () => {
    const seen = { holds: 0, violated: 0, unknown: 0 }
    await FastCheck.assert(
      FastCheck.property(anyExample, FastCheck.constantFrom("breadth" as const, "depth" as const), (example, order) => {
        const { beyond } = example
        const properties = claims(example)
        const model = { ...modelOf(example, properties), boundary: ({ at }: Place) => !has(beyond, at) }
        const expected = verdictsOf(example)
        const exploration = start(model, { order })
        // a violation found by an incomplete search is also one of the complete search
        for (const maxStates of [2, 4]) {
          for (const { kind, verdict } of exploration.run({ maxStates }).properties) {
            if (verdict === "violated") expect(expected[kind]).toBe(verdict)
          }
        }
        for (const [index, found] of exploration.run().properties.entries()) {
          const { kind, verdict } = found
          expect([kind, verdict]).toEqual([kind, expected[kind]])
          seen[verdict]++
          if (verdict === "violated") expect(falseAlarm(example, properties[index]!, found)).toBeUndefined()
        }
      }),
      { numRuns: scaled(120, 400), seed: 11 }
    )
    expect(Math.min(seen.holds, seen.violated)).toBeGreaterThan(sized(90, 300))
  })

  it("alternating bit: every value gets the same verdict, under all combinations of fairness", () => {
    const base = alternatingBit({ values: 2, queue: 1 })
    type V = typeof base.initial[number]
    const values = [...new Set(base.initial.map(({ sender }) => sender.sent))]
    const properties = values.map((value): Property<V> => ({
      name: value,
      kind: "leadsTo",
      reads: ["sender", "receiver"],
      from: ({ sender }) => sender.acked !== sender.bit && sender.sent === value,
      to: ({ receiver }) => receiver.received === value
    }))
    const groups = [["ReSndMsg"], ["SndAck"], ["RcvMsg"], ["RcvAck"], values.map((value) => `SndNewValue(${value})`)]
    const verdicts = new Map<string, number>()
    for (let code = 0; code < 3 ** groups.length; code++) {
      const fairness = groups.flatMap((actions, i): ReadonlyArray<FairActions> => {
        const strength = (["none", "weak", "strong"] as const)[Math.floor(code / 3 ** i) % 3]!
        return strength === "none" ? [] : [{ kind: strength, actions }]
      })
      const exploration = start({ ...base, fairness, properties })
      exploration.run({ maxStates: 10 + code % 30 })
      const [first, second] = exploration.run().properties
      // the values differ only in their names
      expect(first!.verdict).toBe(second!.verdict)
      verdicts.set(first!.verdict, (verdicts.get(first!.verdict) ?? 0) + 1)
    }
    expect([...verdicts.keys()].toSorted()).toEqual(["holds", "violated"])
  })
})

describe("memory for liveness", () => {
  it("columns return what was set, in any order, and use as few bytes as the numbers need", async () => {
    const places = FastCheck.oneof(FastCheck.nat(300), FastCheck.nat(70_000))
    const numbers = FastCheck.oneof(FastCheck.nat(255), FastCheck.nat(65_535), FastCheck.nat(2 ** 31 - 1))
    await FastCheck.assert(
      FastCheck.property(FastCheck.array(FastCheck.tuple(places, numbers), { maxLength: 40 }), (sets) => {
        const narrow = new Narrow()
        const wide = new Wide()
        const expected = new Map<number, number>()
        for (const [place, number] of sets) {
          narrow.set(place, number)
          wide.set(place, -number)
          expected.set(place, number)
        }
        for (const [place, number] of expected) {
          expect(narrow.get(place)).toBe(number)
          expect(wide.get(place)).toBe(-number + 0)
        }
      }),
      { numRuns: scaled(30, 100), seed: 12 }
    )
    const small = new Narrow()
    for (let place = 0; place < 1 << 15; place++) small.set(place, place & 0xff)
    expect(small.bytes).toBe(1 << 15)
  })

  it("a property of runs adds at most 7 bytes per edge to the memory of a search", () => {
    const model = twoPhaseCommit(5)
    const safety = model.properties.filter(({ kind }) => kind === "always")
    // with `purity` this search runs without the kernel and its memory, as the one for liveness does
    const plain = check({ ...model, properties: safety }, { purity: 1_000_000_000 })
    const report = check({
      ...model,
      properties: [...safety, {
        name: "decides",
        kind: "eventually",
        reads: ["outcome"],
        holds: ({ outcome }) => outcome !== undefined
      }]
    })
    expect(report.distinctStates).toBe(8_832)
    expect(report.properties.at(-1)!.verdict).toBe("holds")
    const perEdge = (report.bytesPerState - plain.bytesPerState) * report.distinctStates / report.generatedStates
    expect(perEdge).toBeGreaterThan(1)
    expect(perEdge).toBeLessThan(7)
  })
})
