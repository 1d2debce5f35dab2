/** A claim holds only if a run has tested it, and the report names the slips that make a test empty. */
import { openOf } from "synod/cli/internal/check/report"
import type { Outbox, Protocol, Vocabulary } from "synod/core/Protocol"
import { check, checkSystem } from "synod/lab/checker/Checker"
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

it("a strict check fails for an assumption, and for what never happened", () => {
  const reports = [counter((x) => 1 - x, small), counter((x) => x + 1, small), counter((x) => x, small)]
  expect(reports.flatMap((report) => openOf(report, false))).toEqual([])
  expect(reports.map((report) => openOf(report, true))).toEqual([[], ["small: has assumptions"], [
    "never happened: a change by count"
  ]])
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
