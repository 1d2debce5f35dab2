import { Effect, Schedule, Schema } from "effect"
import { Task } from "synod"
import { ActorCheck } from "synod/lab"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"

const mails = ActorCheck.table<number>("mails")

const expectVerdict = (verdict, { add = {}, make = {}, ...options }) => {
  const Mail = Task.make("Mail", { payload: { to: Schema.String }, ...make })
  const check = ActorCheck.make({
    actors: [Mail.on(({ to }) => mails.update(to, (count = 0) => count + 1))],
    clients: { shop: Effect.forEach(["ann", "bob"], (to) => Task.add(Mail, { to }, add)) },
    always: { "nobody gets two mails": ({ entriesOf }) => entriesOf(mails).every(([, count]) => count === 1) },
    sometimes: { "both get one": ({ entriesOf }) => entriesOf(mails).length === 2 },
    ...options
  })
  return Effect.map(ActorCheck.run(check), (report) => expect(report.verdict, report.text).toBe(verdict))
}

describe("a model check of tasks", () => {
  it.live("finds that a task may run twice", () => expectVerdict("violated", {}))

  it.live("finds a claim that is false when all tasks have ended", () =>
    expectVerdict("violated", {
      maxFaults: 0,
      atEnd: { "one mail is sent": ({ entriesOf }) => entriesOf(mails).length === 1 }
    }))

  it.live("holds for one that runs at most once", () =>
    expectVerdict("holds", { make: { atMostOnce: true }, allow: ["dead letters"], maxResends: 0 }))

  it.live("holds for a serial key without faults", () =>
    expectVerdict("holds", {
      add: { serialKey: "all" },
      maxFaults: 0,
      atEnd: { "both get one in the end": ({ entriesOf }) => entriesOf(mails).length === 2 }
    }))
})

describe("a model check of a failing task", () => {
  const verdictOf = (code, options, claims) => {
    const Mail = Task.make("Mail", { payload: {}, retry: Schedule.recurs(5) })
    const clients = { shop: Task.add(Mail, {}, { serialKey: "ann" }) }
    const limits = { allow: ["dead letters", "inactivity"], maxResends: 0, maxFaults: 0 }
    const check = ActorCheck.make({ actors: [Mail.on(code, options)], clients, ...limits, ...claims })
    return Effect.map(ActorCheck.run(check), ({ verdict }) => verdict)
  }
  const mark = () => mails.update("ann", () => 1)
  const has = (count) => ({ marks: ({ entriesOf }) => entriesOf(mails).length === count })

  it.live("runs its onGiveUp", () =>
    Effect.map(
      Effect.forEach(
        [0, 1],
        (count) => verdictOf(() => Effect.fail("down"), { onGiveUp: mark }, { atEnd: has(count) })
      ),
      (verdicts) => expect(verdicts).toEqual(["violated", "holds"])
    ))

  it.live("gives it the number of each attempt", () => {
    const marksAt = (number) => (_, { attempt }) => attempt === number ? mark() : Effect.fail("down")
    return Effect.map(
      Effect.forEach([6, 7], (number) => verdictOf(marksAt(number), {}, { always: has(0) })),
      (verdicts) => expect(verdicts).toEqual(["violated", "holds"])
    )
  })
})
