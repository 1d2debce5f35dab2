import { expect, it } from "@effect/vitest"
import { check, checkSystem } from "synod/lab/checker/Checker"
import * as ActionModel from "synod/lab/model/ActionModel"
import * as Refinement from "synod/lab/model/Refinement"
import queue from "../../../examples/models/queue.js"

type Clock = { readonly hour: number }

const clock = (hour = 0): ActionModel.ActionModel<Clock> =>
  ActionModel.make<Clock>({
    name: "clock",
    initial: [{ hour }],
    actions: [{ name: "tick", reads: ["hour"], step: ({ hour }) => [{ hour: (hour + 1) % 4 }] }],
    properties: []
  })

const quarters = (step: number) =>
  ActionModel.make<{ readonly quarter: number }>({
    name: "quarters",
    initial: [{ quarter: 0 }],
    actions: [{ name: "tick", reads: ["quarter"], step: ({ quarter }) => [{ quarter: (quarter + step) % 16 }] }],
    properties: []
  })

it("a refinement may take steps that the simpler model does not see, and no others", () => {
  const verdicts = (step: number, hour?: number) =>
    check(Refinement.ofActions(quarters(step), {
      by: clock(hour),
      reads: ["quarter"],
      view: ({ quarter }) => ({ hour: Math.floor(quarter / 4) })
    })).properties.map(({ name, trace, verdict }) => [name, verdict, trace?.map(({ state }) => state.quarter)])
  expect(verdicts(1)).toEqual([["refines clock", "holds", undefined]])
  expect(verdicts(5)).toEqual([["refines clock", "violated", [0, 5, 10, 15, 4]]])
  expect(verdicts(1, 1)).toEqual([["begins as clock", "violated", [0]], ["refines clock", "holds", undefined]])
})

type Job = { readonly job: "new" | "accepted" | "printed" }

it("the queue of the tutorial prints a job only after it was accepted, unless a crash interrupts a write", () => {
  const job = (from: Job["job"], to: Job["job"]): ActionModel.Action<Job> => ({
    name: to,
    reads: ["job"],
    step: (job): ReadonlyArray<Job> => job.job === from ? [{ job: to }] : []
  })
  const verdict = (durability, ...actions: ReadonlyArray<ActionModel.Action<Job>>) =>
    checkSystem(
      Refinement.ofSystem(
        { ...queue, durability },
        {
          by: ActionModel.make<Job>({ name: "a job", initial: [{ job: "new" }], actions, properties: [] }),
          reads: "history",
          view: ({ history }): Job => ({ job: history.printed ? "printed" : history.accepted ? "accepted" : "new" })
        }
      )
    ).properties.at(-1)?.verdict
  const inOrder = [job("new", "accepted"), job("accepted", "printed")]
  expect(verdict("atomic", ...inOrder)).toBe("holds")
  expect(verdict("atomic", inOrder[0])).toBe("violated")
  // a crash after the write loses the answer
  expect(verdict(undefined, ...inOrder)).toBe("violated")
})
