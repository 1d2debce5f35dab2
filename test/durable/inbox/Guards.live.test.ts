/** The rules around transactions hold across attempts, and after a commit. */
import { Effect, Schedule } from "effect"
import { DurableActor, DurableActors, Task } from "synod"
import * as SqlInbox from "synod/durable/SqlInbox"
import { describe, expect, it } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { call, deadLetters, message, notes, post, puppet, request } from "../actors/stage.js"
import { databases, increment, transaction, until, withSql } from "./live.js"

const Ledger = puppet("Ledger")
const Pay = Task.make("Pay", { payload: {}, retry: Schedule.recurs(5) })
const withoutPolls = SqlInbox.actor({ pollInterval: "1 hour" })
const afterFirstPoll = Effect.andThen(SqlInbox.flush, Effect.sleep(1_000))

describe.skipIf(binaries() === undefined)("the SQL inbox", () => {
  const open = databases()

  it("lets no retry skip a name that was used twice, until an operator releases it", async () => {
    const { client, counter, host } = await open()
    let attempts = 0
    let successes = 0
    const pay = Effect.gen(function*() {
      // a later attempt finds only the second change still to do
      if (++attempts === 1) yield* SqlInbox.once("pay", increment)
      yield* SqlInbox.once("pay", increment)
      successes++
    })
    const run = host([Pay.on(() => pay), SqlInbox.actor()])
    const letterAfter = (count) =>
      until(async () => {
        const letters = await run(deadLetters)
        expect([letters.length, attempts, successes]).toEqual([1, count, 0])
        return letters[0]
      })
    await run(Task.add(Pay, {}))
    await run(DurableActors.resend((await letterAfter(1)).key))
    const { cause, key } = await letterAfter(2)

    await client.query(/UPDATE .* WHERE key = '.*?'/.exec(cause)[0])
    await run(DurableActors.resend(key))
    await until(() => expect(successes).toBe(1))
    expect(await counter()).toBe(1)
  })

  it("delivers a tell that has joined a transaction before later calls, and then asks the relay no more", async () => {
    const { host } = await open()
    const run = host([Ledger, withoutPolls])
    await run(afterFirstPoll)
    const later = {
      tell: post(Ledger, "tell", "note second"),
      ask: call(Ledger, "ask", "note second"),
      part: DurableActor.transaction([DurableActor.part(Ledger, "part", request("note second"))])
    }
    for (const [id, second] of Object.entries(later)) {
      await run(Effect.andThen(transaction(post(Ledger, id, "note first")), second))
      expect(await run(notes(Ledger, id))).toEqual(["first", "second"])
    }

    // the call of another fiber finds no row before the commit
    const read = Effect.promise(() => run(notes(Ledger, "open")))
    await run(transaction(post(Ledger, "open", "note first"), read))
    expect(await run(notes(Ledger, "open"))).toEqual(["first"])

    const own = Effect.gen(function*() {
      yield* withSql((sql) => sql.withTransaction(post(Ledger, "own", "note first")))
      yield* notes(Ledger, "own")
      yield* SqlInbox.send(Ledger, "own", message("note waits"))
      return yield* notes(Ledger, "own")
    })
    expect(await run(own)).toEqual(["first"])
  })
})
