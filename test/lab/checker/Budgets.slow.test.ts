/** The verdicts of searches that end at a limit. */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import type { Options } from "synod/lab/checker/Checker"
import { check } from "synod/lab/checker/Checker"
import type { ActionModel, Property } from "synod/lab/model/ActionModel"
import * as Model from "synod/lab/model/ActionModel"
import * as F from "synod/lab/model/Formula"
import { scaled } from "../../scale.js"
import type { Graph, Place } from "./lassos.js"
import { modelOf } from "./lassos.js"

/**
 * Goes from 0 to `last`, and then alternates forever between `last - 1` and `last`. Nothing is decided before `last`.
 */
const last = 1_200
const line = (properties: ReadonlyArray<Property<Place>>): ActionModel<Place> =>
  Model.make<Place>({
    name: "line",
    initial: [{ at: 0 }],
    actions: [{ name: "on", reads: ["at"], step: ({ at }) => [{ at: at === last ? last - 1 : at + 1 }] }],
    properties,
    strict: false
  })

const isEnd = ({ at }: Place) => at === last
const isNever = ({ at }: Place) => at > last
const isAnything = () => true

/** For each kind, a property that holds and one that is violated. Neither can be decided before the end of the line. */
const table: ReadonlyArray<readonly [holds: Property<Place>, violated: Property<Place>]> = [
  [
    { name: "always", kind: "always", holds: (v) => !isNever(v) },
    { name: "always not", kind: "always", holds: (v) => !isEnd(v) }
  ],
  [
    { name: "step", kind: "alwaysStep", holds: ({ after, before }) => after.at !== before.at },
    { name: "step not", kind: "alwaysStep", holds: ({ after, before }) => after.at > before.at }
  ],
  [
    { name: "sometimes", kind: "sometimes", holds: isEnd },
    { name: "sometimes not", kind: "sometimes", holds: isNever }
  ],
  [{ name: "ev", kind: "eventually", holds: isEnd }, { name: "ev not", kind: "eventually", holds: isNever }],
  [
    { name: "often", kind: "infinitelyOften", holds: isEnd },
    { name: "often not", kind: "infinitelyOften", holds: ({ at }) => at < last - 1 }
  ],
  [
    { name: "forever", kind: "eventuallyAlways", holds: ({ at }) => at > last - 2 },
    { name: "forever not", kind: "eventuallyAlways", holds: isEnd }
  ],
  [
    { name: "leads", kind: "leadsTo", from: isAnything, to: isEnd },
    { name: "leads not", kind: "leadsTo", from: isAnything, to: isNever }
  ],
  [
    { name: "ltl", kind: "ltl", formula: F.eventually(F.always(F.state(({ at }) => at > last - 2))) },
    { name: "ltl not", kind: "ltl", formula: F.eventually(F.always(F.state(isEnd))) }
  ],
  [{ name: "no deadlock", kind: "noDeadlock", done: isNever }, { name: "none", kind: "noDeadlock", done: isNever }]
]

const budgets: ReadonlyArray<Options> = [
  { maxStates: 1_100 },
  { maxDepth: 1_100 },
  { maxBytes: 1 },
  { isInterrupted: () => true }
]

describe("each kind of property", () => {
  for (const [holds, violated] of table) {
    // the line has no final state, so the deadlock is tested with the model below
    const pair = holds.kind === "noDeadlock" ? [holds] : [holds, violated]
    it(`${holds.kind}: decided by a complete search in either order, and unknown under each limit`, () => {
      for (const order of ["breadth", "depth"] as const) {
        const verdicts = check(line(pair), { order }).properties.map(({ verdict }) => verdict)
        expect(verdicts).toEqual(["holds", "violated"].slice(0, pair.length))
        for (const budget of budgets) {
          const report = check(line(pair), { order, ...budget })
          expect(report.complete).toBe(false)
          expect(report.properties.map(({ trace, verdict }) => [verdict, trace])).toEqual(
            pair.map(() => ["unknown", undefined])
          )
        }
      }
    })
  }

  it("noDeadlock: a state without successors is a deadlock, unless they are only beyond a limit", () => {
    const path = modelOf({
      initial: [0],
      edges: [{ from: 0, action: "on", to: 1 }, { from: 1, action: "on", to: 2 }],
      fairness: undefined
    }, [{ name: "no deadlock", kind: "noDeadlock", done: () => false }])
    for (const order of ["breadth", "depth"] as const) {
      expect(check(path, { order, maxDepth: 2 }).properties[0]!.verdict).toBe("unknown")
      expect(check(path, { order }).properties[0]).toMatchObject({ verdict: "violated" })
    }
  })
})

describe("law: a limit never changes a verdict", () => {
  const anyGraph: FastCheck.Arbitrary<Graph> = FastCheck.record({
    initial: FastCheck.subarray([0, 1], { minLength: 1 }),
    edges: FastCheck.array(
      FastCheck.record({ from: FastCheck.nat(5), action: FastCheck.constantFrom("a", "b"), to: FastCheck.nat(5) }),
      { minLength: 3, maxLength: 12 }
    ),
    fairness: FastCheck.constant(undefined)
  })

  it("on random graphs, a verdict of an incomplete search is also that of the complete one, in either order", async () => {
    const seen = new Map<string, number>()
    await FastCheck.assert(
      FastCheck.property(
        anyGraph,
        FastCheck.nat(63),
        FastCheck.nat(63),
        FastCheck.integer({ min: 1, max: 5 }),
        (graph, p, q, n) => {
          const inP = ({ at }: Place) => (p & (1 << at)) !== 0
          const inQ = ({ at }: Place) => (q & (1 << at)) !== 0
          const model = modelOf(graph, [
            { name: "always", kind: "always", holds: inP },
            { name: "step", kind: "alwaysStep", holds: ({ after, before }) => inP(before) || inQ(after) },
            { name: "sometimes", kind: "sometimes", holds: (v) => inP(v) && inQ(v) },
            { name: "eventually", kind: "eventually", holds: inP },
            { name: "often", kind: "infinitelyOften", holds: inP },
            { name: "forever", kind: "eventuallyAlways", holds: inP },
            { name: "leads to", kind: "leadsTo", from: inP, to: inQ },
            { name: "until", kind: "ltl", formula: F.until(F.state(inP), F.state(inQ)) },
            { name: "no deadlock", kind: "noDeadlock", done: inP }
          ])
          const whole = check(model).properties.map(({ verdict }) => verdict)
          expect(check(model, { order: "depth" }).properties.map(({ verdict }) => verdict)).toEqual(whole)
          for (const order of ["breadth", "depth"] as const) {
            for (const limit of [{ maxStates: n }, { maxDepth: n }]) {
              for (const [i, { kind, verdict }] of check(model, { order, ...limit }).properties.entries()) {
                if (verdict !== "unknown") expect([kind, verdict]).toEqual([kind, whole[i]])
                seen.set(`${kind} ${verdict}`, (seen.get(`${kind} ${verdict}`) ?? 0) + 1)
              }
            }
          }
        }
      ),
      { numRuns: scaled(200), seed: 8 }
    )
    // each kind had both verdicts and was also undecided
    expect([...seen.values()].filter((count) => count > 10)).toHaveLength(27)
  })
})
