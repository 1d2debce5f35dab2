/** Direct calls about executions, from a transaction that has the only connection of the pool. */
import { Effect, Schema } from "effect"
import { Activity } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as SqlInbox from "synod/durable/SqlInbox"
import { describe, expect, it } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { body, finish, interrupt, Job, poll, start } from "../workflows/office.js"
import { databases, increment, transaction, withSql } from "./live.js"

const shipping = body(function*() {
  return yield* Activity.make({
    name: "ship",
    success: Schema.String,
    execute: Effect.as(Effect.orDie(SqlInbox.once("ship", increment)), "shipped")
  })
})

const lookUp = (id) =>
  Effect.all([
    interrupt(id),
    poll(id),
    Effect.map(Effect.flip(ActorWorkflows.describe(Job, id)), ({ reason }) => reason)
  ])
const absent = [undefined, undefined, "NotFound"]

describe.skipIf(binaries() === undefined)("a call inside a transaction", () => {
  const open = databases()

  /** Its relay takes rows only for calls, after the first poll. */
  const shop = async (maxConnections) => {
    const database = await open()
    const types = [SqlInbox.actor({ pollInterval: "1 hour" }), ActorWorkflows.engine()]
    const run = database.host(types, shipping, { maxConnections })
    await run(Effect.andThen(SqlInbox.flush, Effect.sleep(1_000)))
    return { ...database, run }
  }

  it("needs no other connection for an absent execution, nor for its own rows", async () => {
    const { run } = await shop(1)
    await run(transaction(start("other")))
    expect(await run(transaction(lookUp("never")))).toEqual([absent])
    const own = transaction(start("own"), transaction(start("nested")), lookUp("own"), lookUp("nested"))
    expect((await run(own)).slice(2)).toEqual([absent, absent])
  })

  it("fails with the remedy if a committed start needs a connection", async () => {
    const { client, run } = await shop(1)
    const statement = await run(SqlInbox.startStatement(Job, { id: "a" }))
    // the row has a later transaction id than the caller
    const call = transaction(increment, Effect.promise(() => client.query(statement)), poll())
    await expect(run(call)).rejects.toThrow(/raise maxConnections/)
    expect(await run(finish())).toBe("shipped")
  })

  it("interrupts a committed start before its activity begins, also with an older snapshot", async () => {
    const { client, counter, run } = await shop(2)
    for (const level of ["READ COMMITTED", "REPEATABLE READ"]) {
      const statement = await run(SqlInbox.startStatement(Job, { id: level }))
      await run(transaction(
        withSql((sql) => sql.unsafe(`SET TRANSACTION ISOLATION LEVEL ${level}`)),
        withSql((sql) => sql`SELECT n FROM counter`),
        Effect.promise(() => client.query(statement)),
        interrupt(level)
      ))
      expect(await run(finish(level))).toBe("interrupted")
    }
    expect(await counter()).toBe(0)
  })

  const blindings = {
    "has an older snapshot": () => "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
    "may not read the inbox": (role) => `SET LOCAL ROLE ${role}`
  }

  describe.each(Object.entries(blindings))("that %s", (_, blinding) => {
    const describeBlindly = async (maxConnections) => {
      const { client, name, run } = await shop(maxConnections)
      await client.query(`CREATE ROLE ${name}; GRANT ALL ON counter TO ${name}`)
      const statement = await run(SqlInbox.startStatement(Job, { id: "a" }))
      const [, , answer] = await run(transaction(
        withSql((sql) => sql.unsafe(blinding(name))),
        Effect.promise(() => client.query(statement)),
        Effect.catchDefect(Effect.as(ActorWorkflows.describe(Job, "a"), "found"), Effect.succeed).pipe(
          Effect.catch((error) => Effect.succeed(error.message))
        ),
        withSql((sql) => sql`SELECT n FROM counter`)
      ))
      return answer
    }

    it("finds a committed start on another connection", async () => expect(await describeBlindly(2)).toBe("found"))

    it("fails with cause and remedy without one, and aborts nothing", async () =>
      expect(await describeBlindly(1)).toMatch(/above READ COMMITTED.*raise maxConnections/))
  })
})
