/** The checker reports steps that never happen, and claims that were never tested. */
import { expect, it } from "@effect/vitest"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import { check, checkSystem } from "synod/lab/checker/Checker"
import * as ActionModel from "synod/lab/model/ActionModel"
import * as F from "synod/lab/model/Formula"
import queue from "../../../examples/models/queue.js"

it("counts the steps of each kind, and names those that never happen", () => {
  const { coverage, generatedStates } = checkSystem(queue, { coverage: true })
  expect(Object.keys(coverage!.steps)).toEqual([
    "crash",
    "deliver Print",
    "deliver Printed",
    "durable",
    "request",
    "restart",
    "timer send"
  ])
  const taken = Object.values(coverage!.steps).reduce((sum, count) => sum + count, 0)
  expect(taken).toBe(generatedStates - 1) // the initial state is not a step
  // a set keeps the messages, and the printer does nothing
  const deaf = checkSystem({ ...queue, faults: { ...queue.faults, crashes: 0, timers: 0 } }, { coverage: true })
  expect(deaf.coverage!.steps).toMatchObject({ request: 1, "timer send": 0, restart: 0 })
})

it("adds up the actions that differ only in their parameters, with symmetry too", () => {
  const { coverage, generatedStates } = check(twoPhaseCommit(3), { coverage: true })
  const steps = coverage!.steps
  expect(Object.keys(steps)).toContain("RMChooseToAbort")
  expect(Object.values(steps).reduce((sum, count) => sum + count, 0)).toBe(generatedStates - 1)
  expect(Object.keys(check(twoPhaseCommit(3), { coverage: true, symmetry: true }).coverage!.steps))
    .toEqual(Object.keys(steps))
})

it("names the claims about runs whose condition is never true", () => {
  type Place = { readonly at: number }
  const at = (place: number) => ({ at }: Place) => at === place
  const { coverage } = check(
    ActionModel.make<Place>({
      name: "places",
      initial: [{ at: 0 }],
      actions: [
        { name: "go", reads: ["at"], step: ({ at }) => at < 3 ? [{ at: at + 1 }] : [] },
        { name: "leap", reads: ["at"], step: ({ at }) => at > 3 ? [{ at: 0 }] : [] }
      ],
      properties: [
        { name: "used", kind: "leadsTo", from: at(1), to: at(3) },
        { name: "idle", kind: "leadsTo", from: at(7), to: at(3) },
        { name: "formula", kind: "ltl", formula: F.always(F.implies(F.state(at(8)), F.eventually(F.state(at(1))))) }
      ]
    }),
    { coverage: true }
  )
  expect(coverage).toEqual({
    steps: { go: 3, leap: 0 },
    idle: [
      { property: "idle", reason: "`from` is true in no state" },
      { property: "formula", reason: "condition 1 of its formula is never true" }
    ]
  })
})
