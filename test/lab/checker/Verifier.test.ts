import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as Rows from "synod/lab/catalogue/packs/Rows"
import { begin, isAsDocumented, verify } from "synod/lab/checker/Verifier"
import * as ActionModel from "synod/lab/model/ActionModel"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import type { Claims, Pack, Row, Subject } from "synod/lab/model/Pack"
import { describe as describePremises, noPremises } from "synod/lab/model/Pack"
import type { System, Used } from "synod/lab/model/SystemModel"
import * as SystemModel from "synod/lab/model/SystemModel"

type Count = { readonly n: number }

/** A counter that stops at `last`. */
const counter = (last: number, boundary?: number): ActionModel.ActionModel<Count> => ({
  name: "counter",
  initial: [{ n: 0 }],
  actions: [{ name: "count", reads: ["n"], step: ({ n }) => n < last ? [{ n: n + 1 }] : [] }],
  properties: [],
  fairness: [{ kind: "weak", actions: ["count"] }],
  boundary: boundary === undefined ? undefined : ({ n }) => n <= boundary
})

const pack: Pack = {
  name: "counting",
  statements: {
    low: { kind: "safety", says: "below three" },
    arrives: { kind: "liveness", says: "two, at some time" },
    moves: { kind: "witness", says: "one, in some run" }
  },
  theorems: [{ name: "no node counts in a storm", under: ({ crashes }) => crashes > 1, notAllOf: ["low", "arrives"] }]
}

const claims: Claims<Count> = [
  { name: "low", kind: "always", holds: ({ n }) => n < 3 },
  { name: "arrives", kind: "eventually", holds: ({ n }) => n >= 2 },
  { name: "moves", kind: "sometimes", holds: ({ n }) => n === 1 }
]

const subjectOf = (...rows: ReadonlyArray<Row>): Subject => ({
  name: "counter",
  summary: "counts",
  pack,
  mutants: { wild: "does not stop" },
  rows: (mutant) => mutant === "wild" ? [Rows.actions(counter(9), claims)] : rows
})

const verdicts = (subject: Subject, limits = {}): ReadonlyArray<string> =>
  verify(subject, undefined, limits).rows.flatMap(({ faults, results }) =>
    results.map(({ isExpected, property, traceLength, verdict }) =>
      `${faults}, ${property}: ${verdict}${traceLength === undefined ? "" : ` in ${traceLength}`}${
        isExpected ? "" : " !"
      }`
    )
  )

/** A node that does nothing, under faults. */
type Idle = Protocol.Types<{ state: null; message: never }>
const idle = (faults: Partial<Used>): SystemModel.SystemModel<Idle, undefined> =>
  SystemModel.make<Idle, undefined>({
    name: "idle",
    nodes: [NodeId.make("a"), NodeId.make("b")],
    protocol: { name: "idle", start: () => null, onMessage: (state) => state },
    network: NetworkModel.unordered(),
    faults,
    history: SystemModel.noHistory,
    properties: []
  })
const idleClaims: Claims<System<Idle, undefined>> = [
  { name: "low", kind: "always", holds: () => true },
  { name: "arrives", kind: "eventually", holds: () => true }
]

describe("the verifier", () => {
  it("reports the verdict on each property, and whether it is the documented one", () => {
    expect(verdicts(subjectOf(Rows.actions(counter(2), claims), Rows.actions(counter(3), claims, { setting: "3" }))))
      .toEqual([
        "none, low: holds",
        "none, arrives: holds",
        "none, moves: holds",
        "none (3), low: violated in 3 !",
        "none (3), arrives: holds",
        "none (3), moves: holds"
      ])
    expect(verdicts(subjectOf(Rows.actions(counter(0), claims)))).toEqual([
      "none, low: holds",
      "none, arrives: violated in 0 !",
      "none, moves: violated !"
    ])
  })

  it("a documented limit must be found, and its trace is included", () => {
    const limited = (last: number) => subjectOf(Rows.actions(counter(last), claims, { limits: { low: "it is high" } }))
    const found = verify(limited(3))
    expect(isAsDocumented(found)).toBe(true)
    expect(found.rows[0]?.results[0]).toMatchObject({
      verdict: "violated",
      trace: ["count", "count", "count"],
      limit: "it is high",
      isExpected: true
    })
    const missed = verify(limited(2))
    expect(isAsDocumented(missed)).toBe(false)
    expect(missed.rows[0]?.results[0]).toMatchObject({ verdict: "holds", isExpected: false })
  })

  it("properties with the same name are one: it holds if all do, and the shortest violation is reported", () => {
    const each: Claims<Count> = [2, 1, 5].map((bound) => ({
      name: "low",
      kind: "always",
      holds: ({ n }) => n < bound
    }))
    expect(verdicts(subjectOf(Rows.actions(counter(3), each)))).toEqual(["none, low: violated in 1 !"])
    expect(verdicts(subjectOf(Rows.actions(counter(0), each)))).toEqual(["none, low: holds"])
  })

  it("properties with a boundary hold up to the bound, and witnesses inside it hold", () => {
    expect(verdicts(subjectOf(Rows.actions(counter(9, 2), [claims[1]!, claims[2]!])))).toEqual([
      "none, arrives: holds up to bound",
      "none, moves: holds"
    ])
    expect(verify(subjectOf(Rows.actions(counter(2), claims, { bound: "2 words" }))).rows[0]).toMatchObject({
      bound: "2 words",
      results: [{ verdict: "holds up to bound" }, { verdict: "holds up to bound" }, { verdict: "holds" }]
    })
    const timed = verify(subjectOf(Rows.system(idle({ timers: 2 }), idleClaims)))
    expect(timed.rows[0]).toMatchObject({ bound: "2 timers" })
    expect(timed.rows[0]?.results.map(({ verdict }) => verdict)).toEqual(["holds up to bound", "holds up to bound"])
  })

  it("an incomplete search gives unknown, which is not as documented, and can be continued", () => {
    const subject = subjectOf(Rows.actions(counter(2), claims))
    const [row] = begin(subject)
    const { run } = row!.start()
    const open = run({ maxStates: 2 })
    expect(open.results.map(({ isExpected, property, verdict }) => [property, verdict, isExpected])).toEqual([
      ["low", "unknown", false],
      ["arrives", "unknown", false],
      ["moves", "unknown", false]
    ])
    expect(isAsDocumented({ protocol: "counter", pack: "counting", rows: [open] })).toBe(false)
    const done = run()
    expect(done.distinctStates).toBe(3)
    expect(isAsDocumented({ protocol: "counter", pack: "counting", rows: [done] })).toBe(true)
  })

  it("a model that throws is not as documented", () => {
    const thrower = {
      ...counter(2),
      actions: [{
        name: "fail",
        reads: [],
        step: () => {
          throw new Error("no")
        }
      }]
    }
    const table = verify(subjectOf(Rows.actions<Count>({ ...thrower, fairness: undefined }, claims)))
    expect(table.rows[0]?.failure).toMatch(/fail.* threw: Error: no/)
    expect(isAsDocumented(table)).toBe(false)
  })

  it("derives the faults of a row from its model", () => {
    const faultsOf = (faults: Partial<Used>, byzantine?: number) =>
      verify(subjectOf(Rows.system(idle(faults), idleClaims, { byzantine }))).rows[0]?.faults
    expect(faultsOf({})).toBe("none")
    expect(faultsOf({ crashes: 1, restarts: 2 })).toBe("1 crash, 2 restarts")
    expect(faultsOf({}, 1)).toBe("1 liar")
    expect(describePremises({ ...noPremises, time: "synchronous", drops: Infinity })).toBe("rounds, any drops")
  })

  it("throws for rows that theory rules out, for duplicate rows, and for limits without a property", () => {
    const refused = (...rows: ReadonlyArray<Row>) => () => begin(subjectOf(...rows))
    const stormy = idle({ crashes: 2 })
    expect(refused(Rows.system(stormy, idleClaims))).toThrow(
      "counter, 2 crashes: it documents no limit for low, arrives, which contradicts no node counts in a storm"
    )
    expect(refused(Rows.system(stormy, idleClaims, { limits: { arrives: "a storm" } }))).not.toThrow()
    const row = Rows.actions(counter(1), claims)
    expect(refused(row, row)).toThrow("counter, none: another row has the same faults")
    expect(refused(Rows.actions(counter(1), claims, { limits: { high: "why not" } }))).toThrow(
      "the limit \"high\" does not belong to a property of the row"
    )
    expect(refused(Rows.actions(counter(1), [{ name: "odd", kind: "always", holds: () => true }]))).toThrow(
      "\"odd\" is not a property of the pack counting"
    )
  })

  it("selects a mutant by its name", () => {
    expect(isAsDocumented(verify(subjectOf(Rows.actions(counter(2), claims)), "wild"))).toBe(false)
    expect(() => begin(subjectOf(), "tame")).toThrow("counter has no mutant \"tame\"; its mutants: wild")
  })
})
