import { Cause, Context, Effect, Layer, Schedule, Schema } from "effect"
import { ActorNode, Task } from "synod"
import * as SqlInbox from "synod/durable/SqlInbox"
import { DurableActorTest } from "synod/testing"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"

const payload = { to: Schema.String }
const SendMail = Task.make("SendMail", { payload })

describe("a task", () => {
  it.effect("gets the services of the layer, and runs under DurableActorTest", () => {
    class Mails extends Context.Service<Mails, Array<string>>()("Mails") {}
    const mails: Array<string> = []
    const Greet = Task.make("Greet", { payload: Schema.String })
    const node = ActorNode.layer([Greet.on((name) => Effect.map(Mails, (sent) => sent.push(name)))])
    return Effect.gen(function*() {
      yield* Task.add(Greet, "ann", { after: "3 days", key: "ü\"".repeat(127), serialKey: "\0".repeat(255) })
      yield* Task.add(Greet, "bob")
      yield* DurableActorTest.advance("2 days")
      expect(mails).toEqual(["bob"])
      yield* DurableActorTest.advance("1 day")
      expect(mails).toEqual(["bob", "ann"])
    }).pipe(Effect.provide(DurableActorTest.layer(Layer.provide(node, Layer.succeed(Mails, mails)))))
  })

  it.each([
    [{}, "payload must be a Schema"],
    [{ payload, retries: 3 }, `no option "retries"`],
    [{ payload, atMostOnce: true, retry: Schedule.recurs(1) }, "atMostOnce allows no retry"],
    [{ payload, atMostOnce: "yes" }, "true or false"],
    [{ payload, retention: NaN }, "retention must be a finite duration"],
    [{ payload, concurrency: 0 }, "concurrency"],
    [{ payload, timeout: 0 }, "timeout"],
    [{ payload, version: 2, migration: { from: SendMail } }, "a function as `payload`"]
  ])("refuses invalid options at once: %#", (options, cause) => {
    const declare = () => Task.make("SendMail", options)
    expect(declare).toThrow(RangeError)
    expect(declare).toThrow(`"SendMail"`)
    expect(declare).toThrow(cause)
  })

  const defectOf = (effect) => String(Cause.squash(Effect.runSyncExit(effect).cause))

  it.each([
    [{ key: "" }, "key must be a string of 1 to 255 characters, got 0"],
    [{ serialKey: "x".repeat(256) }, "serialKey must be a string of 1 to 255 characters, got 256"],
    [{ key: 7 }, "got number"],
    [{ priority: NaN }, "priority must be an integer"],
    [{ priority: 2 ** 40 }, "priority must be an integer"],
    [{ at: new Date(NaN) }, "at must be a valid Date"],
    [{ at: 5 }, "at must be a valid Date"],
    [{ after: NaN }, "after must be a finite duration"],
    [{ after: Infinity }, "after must be a finite duration"],
    [{ after: "soon" }, "after must be a finite duration"],
    [{ at: new Date(0), after: 1 }, "either at or after"],
    [{ delay: 1 }, `no option "delay"`]
  ])("is not added with an invalid option: %#", (options, cause) => {
    for (const add of [Task.add, SqlInbox.addTaskStatement]) {
      expect(defectOf(add(SendMail, { to: "ann" }, options))).toMatch(/^RangeError: the task "SendMail"/)
      expect(defectOf(add(SendMail, { to: "ann" }, options))).toContain(cause)
    }
  })

  it("is not cancelled without a key", () =>
    expect(defectOf(SqlInbox.cancelTaskStatement(SendMail, { serialKey: "ann" }))).toContain("key must be a string"))
})
