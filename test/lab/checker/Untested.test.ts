/** A claim holds only if a run has tested it, and the report names the slips that make a test empty. */
import type { Outbox, Protocol, Vocabulary } from "synod/core/Protocol"
import { check, checkSystem } from "synod/lab/checker/Checker"
import * as Verifier from "synod/lab/checker/Verifier"
import * as ActionModel from "synod/lab/model/ActionModel"
import * as F from "synod/lab/model/Formula"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import { expect, it } from "vitest"

type Counter = { readonly x: number }
const at = (n: number) => ({ x }: Counter) => x === n
const counter = (next: (x: number) => number, ...properties: ActionModel.ActionModel<Counter>["properties"]) =>
  check(ActionModel.make<Counter>({
    name: "counter",
    initial: [{ x: 0 }],
    actions: [{ name: "count", reads: ["x"], step: ({ x }) => [{ x: next(x) }] }],
    boundary: ({ x }) => !(x > 5),
    fairness: [{ kind: "weak", actions: ["count"] }],
    properties
  }))
const small = { name: "small", kind: "always", holds: ({ x }: Counter) => !(x > 9) } as const

it("a claim is unknown if every run leaves the boundary before it is fulfilled", () => {
  const { properties } = counter(
    (x) => x + 1,
    { name: "unknown 1", kind: "eventually", holds: at(-1) },
    { name: "unknown 2", kind: "leadsTo", from: at(3), to: at(1) },
    { name: "unknown 3", kind: "infinitelyOften", holds: at(1) },
    { name: "unknown 4", kind: "eventuallyAlways", holds: at(1) },
    { name: "unknown 5", kind: "ltl", formula: F.always(F.state(at(0))) },
    { name: "holds 1", kind: "eventually", holds: at(3) },
    { name: "holds 2", kind: "leadsTo", from: at(1), to: at(3) }
  )
  for (const { name, verdict } of properties) expect(name).toContain(verdict)
})

const is = (n: number) => F.state(at(n))
const answers = (premise: F.Formula<Counter>) => F.always(F.implies(premise, F.eventually(is(1))))
const untested = { verdict: "unknown", reason: expect.stringContaining("no run tests it: ") }

it("leadsTo is unknown if its premise is never true", () => {
  expect(counter((x) => 1 - x, { name: "idle", kind: "leadsTo", from: at(3), to: at(1) }).properties)
    .toMatchObject([untested])
})

it.each<[string, F.Formula<Counter>, object]>([
  ["a premise that is never true", answers(is(3)), untested],
  ["a premise whose parts are never true together", answers(F.and(is(0), is(1))), untested],
  ["a temporal premise that is never true", answers(F.always(is(0))), untested],
  ["a premise that is false at the start", F.implies(is(1), is(3)), untested],
  ["an inner premise that is never true", F.always(F.implies(is(0), answers(is(3)))), untested],
  ["two untested parts", F.and(answers(is(3)), answers(is(4))), untested],
  ["an untested alternative", F.or(is(3), answers(is(4))), untested],
  ["one tested part", F.and(answers(is(3)), answers(is(0))), { verdict: "holds" }],
  ["a premise that is true", answers(F.or(is(3), is(0))), { verdict: "holds" }],
  ["a bad state that never occurs", F.always(F.not(is(3))), { verdict: "holds" }],
  ["a violated part", F.and(answers(is(3)), is(1)), { verdict: "violated" }]
])("the verdict on a formula with %s", (name, formula, expected) => {
  expect(counter((x) => 1 - x, { name, kind: "ltl", formula }).properties).toMatchObject([expected])
})

it("a claim about steps is unknown without a step", () => {
  const { properties } = counter(
    (x) => x,
    { name: "step", kind: "alwaysStep", holds: () => false },
    { name: "formula", kind: "ltl", formula: F.always(F.not(F.step(() => true))) }
  )
  expect(properties).toMatchObject([untested, untested])
})

it("a table is as documented only if one of its rows tests each claim", () => {
  const table = (...starts: ReadonlyArray<number>) =>
    Verifier.verify({
      name: "counter",
      summary: "",
      mutants: {},
      pack: { name: "own", statements: { recovers: { kind: "liveness", says: "" } }, theorems: [] },
      rows: () =>
        starts.map((x) => ({
          setting: `from ${x}`,
          build: (reader) =>
            reader.actions(ActionModel.make<Counter>({
              name: "counter",
              initial: [{ x }],
              actions: [{ name: "reset", reads: ["x"], step: () => [{ x: 0 }] }],
              fairness: [{ kind: "weak", actions: ["reset"] }],
              properties: [3, 4].map((n) => ({ name: "recovers", kind: "leadsTo", from: at(n), to: at(0) }))
            }))
        }))
    })
  expect(table(1, 3).rows.flatMap(({ results }) => results)).toMatchObject([untested, { verdict: "holds" }])
  expect([table(1, 3), table(1, 2)].map(Verifier.isAsDocumented)).toEqual([true, false])
})

it("a claim holds within a declared boundary, and is unknown if an action never changes anything", () => {
  const reports = [counter((x) => 1 - x, small), counter((x) => x + 1, small), counter((x) => x, small)]
  expect(reports.map(({ properties }) => properties[0])).toMatchObject([
    { verdict: "holds" },
    { verdict: "holds" },
    { verdict: "unknown", reason: expect.stringContaining("no run has a change by count") }
  ])
})

it("progress is unknown while only the default fairness, which would also force a fault, brings it about", () => {
  const model = ActionModel.make<Counter>({
    name: "counter",
    initial: [{ x: 0 }],
    actions: [{ name: "crash", reads: ["x"], step: () => [{ x: 1 }] }],
    properties: [{ name: "ends", kind: "eventually", holds: at(1) }]
  })
  expect(check(model).properties).toMatchObject([{ verdict: "unknown", reason: expect.stringContaining("`fairness`") }])
  expect(check({ ...model, strict: false }).properties).toMatchObject([{ verdict: "holds" }])
  expect(check({ ...model, strict: false }, { strict: true }).properties).toMatchObject([{ verdict: "unknown" }])
})

it("a verdict names NaN, and a field of the string event", () => {
  expect(counter(() => Number.NaN, small).properties[0]!.assumptions).toEqual(["a state has NaN on purpose"])
  const assumed = (holds: (step: F.Step<Counter>) => boolean) =>
    counter((x) => 1 - x, { name: "step", kind: "alwaysStep", holds }).properties[0]!.assumptions
  expect(assumed(({ event }) => Object(event)._tag !== "count")).toEqual([expect.stringContaining("reads _tag")])
  expect(assumed(({ event }) => event.startsWith("c"))).toBeUndefined()
})

it("a formula refuses a bound, and accepts an index", () => {
  const all = [0, 1, 2].map((n) => F.state(at(n)))
  expect(Array.from(all, F.eventually)).toEqual(all.map(F.eventually))
  expect(() => Reflect.apply(F.eventually, undefined, [all[0], 5])).toThrow("takes one argument")
})

it("an outbox refuses effects after its handler has returned", () => {
  let kept!: Outbox<Vocabulary>
  const protocol: Protocol<Vocabulary> = {
    name: "late",
    start: (_self, _disk, out) => (kept = out, 0),
    onMessage: (state) => state
  }
  checkSystem(
    SystemModel.make({
      name: "late",
      protocol,
      nodes: ["a"],
      network: NetworkModel.unordered(),
      history: SystemModel.noHistory,
      properties: []
    })
  )
  for (const use of [() => kept.emit(1), () => kept.now.emit(1), () => kept.persist(1)]) {
    expect(use).toThrow("after it has returned")
  }
})
