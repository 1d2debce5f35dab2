/** Statements in the callbacks of `sql.afterCommit`, which run while their transaction still has its permit. */
import { Effect, Fiber, Schema, Stream } from "effect"
import { SqlClient } from "effect/sql"
import { Task } from "synod"
import * as SqlInbox from "synod/durable/SqlInbox"
import { describe, expect, it, vi } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { databases, increment, transaction } from "./live.js"

const Ship = Task.make("Ship", { payload: { id: Schema.Int } })

const inOnce = (change) => SqlInbox.once("ship", change)

describe.skipIf(binaries() === undefined)("afterCommit in a task", () => {
  const open = databases()

  it.each([
    ["a statement", transaction, increment],
    ["a forked statement", transaction, Effect.flatMap(Effect.forkChild(increment), Fiber.join)],
    ["a transaction", transaction, transaction(increment)],
    ["once", transaction, SqlInbox.once("announce", increment)],
    ["a statement after once", inOnce, increment]
  ])("gets a connection for %s", async (_, within, callback) => {
    const database = await open()
    const ship = Effect.flatMap(SqlClient.SqlClient, (sql) => within(sql.afterCommit(Effect.orDie(callback))))
    const types = [SqlInbox.actor(), Ship.on(() => Effect.asVoid(ship))]
    const run = await database.host(types, undefined, { maxConnections: 2 })
    await run(Effect.forEach([1, 2, 3, 4], (id) => Task.add(Ship, { id })))
    await vi.waitFor(async () => expect(await database.counter()).toBe(4), { timeout: 20_000 })
  })

  it.each([
    ["a batch", (sql) => sql.batch([sql`SELECT 1 FROM pg_sleep(0.1)`])],
    ["a stream", (sql) => Stream.runForEach(sql`SELECT 1 FROM pg_sleep(0.1)`.stream, () => sql`SELECT 1`)]
  ])("keeps %s within the share of the pool", async (_, use) => {
    const database = await open()
    const ship = Effect.andThen(Effect.flatMap(SqlClient.SqlClient, use), increment)
    const run = await database.host([Ship.on(() => ship)], undefined, { maxConnections: 4 })
    await run(Task.addAll(Ship, Array.from({ length: 10 }, (_, id) => ({ payload: { id } }))))
    let most = 0
    await vi.waitFor(async () => {
      const { rowCount } = await database.client.query("SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
      most = Math.max(most, rowCount)
      expect(await database.counter()).toBe(10)
    }, { timeout: 20_000, interval: 10 })
    expect(most).toBeLessThanOrEqual(3)
  })
})
