import { Effect, Schema } from "effect"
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
