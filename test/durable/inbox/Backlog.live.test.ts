/** Backlogs, delays and many tasks in one statement, in a real PostgreSQL server. */
import { Effect, Redacted, Schema } from "effect"
import { DurableActor, DurableActors, Task } from "synod"
import { groupOf, prefixOf } from "synod/durable/inbox/internal/body"
import { tableOf } from "synod/durable/inbox/internal/Table"
import { startBody } from "synod/durable/inbox/internal/workflows"
import * as SqlInbox from "synod/durable/SqlInbox"
import { describe, expect, it } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { message, notes, puppet, range } from "../actors/stage.js"
import { keysOfOneShard, probe } from "../tasks/world.js"
import { Job } from "../workflows/office.js"
import { databases, rolledBack, transaction, until, withSql } from "./live.js"

const Ledger = puppet("Ledger")
const Import = Task.make("Import", { payload: { n: Schema.Int } })
const imports = (count) => range(count).map((n) => ({ payload: { n } }))
const send = (id, words = "pass") => SqlInbox.send(Ledger, id, message(words))
const withTable = (use) => withSql((sql) => use(tableOf(sql)))
const search = { limit: 256, seed: "", fullGroups: [], fullActors: [] }

/** Inserts the last row again. */
const repeat = (count) => `INSERT INTO synod_inbox.messages (body)
  SELECT body FROM (SELECT body FROM synod_inbox.messages ORDER BY seq DESC LIMIT 1) AS m, generate_series(1, ${count})`

describe.skipIf(binaries() === undefined)("a backlog in the SQL inbox", () => {
  const open = databases()

  it("is passed by a task of another kind", async () => {
    const { host, sql, start } = await open()
    let imported = 0
    const p = probe({}, () => Effect.sync(() => seen.push(imported)))
    const seen = []
    await start(sql())(transaction(SqlInbox.addTasks(Import, imports(5_000)), SqlInbox.addTask(p.task, { text: "x" })))
    await host([...p.types, Import.on(() => Effect.sync(() => imported++)), SqlInbox.actor()])(Effect.void)
    await until(() => expect(seen).toHaveLength(1))
    expect(seen[0]).toBeLessThan(1_000)
  })

  it("of a paused actor stays in the table, and is passed by an actor of the same type", async () => {
    const { client, host, rows } = await open()
    const run = host([Ledger, SqlInbox.actor()])
    await run(Effect.flatMap(DurableActor.ref(Ledger, "bob"), DurableActors.pause))
    await client.query("BEGIN")
    await client.query(await run(SqlInbox.sendStatement(Ledger, "bob", message("pass"))))
    await client.query(`${repeat(11_999)}; COMMIT`)
    for (const texts of [["1"], ["1", "2"]]) {
      await run(send("ann", `note ${texts.length}`))
      await until(async () => expect(await run(notes(Ledger, "ann"))).toEqual(texts))
    }
    expect(await rows("messages")).toBeGreaterThan(11_700)
  })

  it("is not read to find the other rows, also if the table was empty until then", async () => {
    const { client, sql, start } = await open()
    const run = start(sql({ maxConnections: 1 }))
    const [ann, bob] = [prefixOf({ type: "Ledger", id: "ann" }), prefixOf({ type: "Ledger", id: "bob" })]
    const reads = withTable((table) =>
      Effect.all([
        table.receivers(search),
        table.oldest([{ prefix: ann, rows: 5 }, { prefix: bob, rows: 2 }], 1e6),
        table.rangesOf([ann, bob]),
        table.hasAny([{ seq: "1", id: "0".repeat(32), isRejected: false }])
      ])
    )
    const fetched = withSql((
      sql
    ) => sql`SELECT (pg_stat_get_xact_tuples_returned(oid) + pg_stat_get_xact_tuples_fetched(oid))::int AS n
        FROM pg_class WHERE relname IN ('messages', 'messages_receiver', 'messages_pkey')`)
    const sum = (rows) => rows.reduce((all, { n }) => all + n, 0)
    await client.query("VACUUM ANALYZE synod_inbox.messages")
    for (const _ of range(10)) await run(reads)
    await run(send("bob"))
    await client.query(repeat(19_999))
    await run(send("ann"))
    for (const statement of ["SELECT", "ANALYZE synod_inbox.messages"]) {
      await client.query(statement)
      const [before, [found, oldest], after] = await run(transaction(fetched, reads, fetched))
      expect(Object.fromEntries(found.map(({ prefix, rows }) => [prefix, rows]))).toEqual({ [ann]: 1, [bob]: 20_000 })
      expect(oldest.map(({ seq }) => seq)).toEqual(["20001", "1", "2"])
      expect(sum(after) - sum(before)).toBeLessThan(200)
    }
  })

  it("is searched without its full receivers, types and workflows, and in changing order", async () => {
    const { client, sql, start } = await open()
    const run = start(sql())
    await run(Effect.forEach(["ann", "anna", "a/b"], (id) => send(id)))
    const { body } = await run(startBody(Job, { id: "a" }))
    const other = body.replace("\"id\":\"", "\"id\":\"Other")
    await client.query("INSERT INTO synod_inbox.messages (body) VALUES ($1), ($2)", [body, other])
    const find = (given) => run(withTable((table) => table.receivers({ ...search, ...given })))
    const ann = prefixOf({ type: "Ledger", id: "ann" })
    const given = [{}, { fullActors: [ann] }, { fullGroups: [groupOf(ann)] }, { fullGroups: [groupOf(other)] }]
    expect((await Promise.all(given.map(find))).map(({ length }) => length)).toEqual([5, 4, 2, 4])
    const firstsOf = async (seeds) =>
      Promise.all(seeds.map(async (seed) => (await find({ seed: `${seed}` }))[0].prefix))
    expect(new Set(await firstsOf(range(60))).size).toBe(5)
    expect(await find({ limit: 1 })).toHaveLength(3)
  })

  it("in the tables of 0.8.0 is delivered, and their owner adds the index", async () => {
    const { client, host, name, sql, start, url } = await open()
    await client.query("DROP INDEX synod_inbox.messages_receiver; DROP FUNCTION synod_inbox.note_commit CASCADE")
    await start(sql())(Effect.forEach(["1", "2"], (text) => send("ann", `note ${text}`)))
    await client.query(`CREATE ROLE ${name} LOGIN; GRANT USAGE ON SCHEMA synod_inbox TO ${name};
      GRANT ALL ON ALL TABLES IN SCHEMA synod_inbox TO ${name}`)
    const config = { url: Redacted.make(url.replace(/\/\/\w+@/, `//${name}@`)) }
    await expect(host([Ledger, SqlInbox.actor()], undefined, config)(Effect.void)).rejects.toThrow("SqlInbox.migrate")

    const run = host([Ledger, SqlInbox.actor()])
    await until(async () => expect(await run(notes(Ledger, "ann"))).toEqual(["1", "2"]))
    await until(() =>
      client.query("SELECT 'synod_inbox.messages_receiver'::regclass, 'synod_inbox.note_commit'::regproc")
    )
  })

  it("has a queue for each lane of a shard, which follows the rows of format 8", async () => {
    const { client, sql, start } = await open()
    const run = start(sql())
    const [ann, bob] = keysOfOneShard(2)
    const find = async (given) => (await run(withTable((table) => table.receivers({ ...search, ...given })))).length
    await run(Effect.forEach([ann, ann, bob], (serialKey) => SqlInbox.addTask(Import, { n: 1 }, { serialKey })))
    await run(SqlInbox.cancelTask(Import, { key: "k", serialKey: bob }))
    expect([await find({}), await find({ fullActors: [prefixOf({ type: "Import", id: "0" })] })]).toEqual([2, 0])
    await client.query(
      `UPDATE synod_inbox.messages SET body = regexp_replace(body, '"lane":"[^"]*",', '') WHERE seq = 1`
    )
    expect(await find({})).toBe(1)
  })

  it("is not blocked by the upgrade, whose function belongs to the owner of the table", async () => {
    const { client, connect, host, name } = await open()
    await client.query("DROP INDEX synod_inbox.messages_receiver; DROP FUNCTION synod_inbox.note_commit CASCADE")
    await client.query(`CREATE ROLE ${name}; ALTER SCHEMA synod_inbox OWNER TO ${name};
      ALTER TABLE synod_inbox.messages OWNER TO ${name}`)
    const statement = Effect.runSync(SqlInbox.sendStatement(Ledger, "ann", message("pass")))
    const long = await connect()
    await long.query("BEGIN")
    await long.query(statement)
    await host([Ledger, SqlInbox.actor()])(Effect.void)
    const isWaiting = async () => (await client.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount > 0
    await expect.poll(isWaiting, { interval: 10, timeout: 20_000 }).toBe(true)
    await client.query("SET lock_timeout = '10s'")
    await client.query(statement)
    await long.query("COMMIT")
    const owner = "SELECT proowner::regrole::text FROM pg_proc WHERE proname = 'note_commit'"
    await until(async () => expect((await client.query(owner)).rows).toEqual([{ proowner: name }]))
  })

  it("counts towards `after` from the commit on, also for a writer that may only insert", async () => {
    const { client, connect, host, name } = await open()
    const p = probe()
    await client.query(`CREATE ROLE ${name}; GRANT USAGE ON SCHEMA synod_inbox TO ${name};
      GRANT INSERT ON synod_inbox.messages TO ${name}`)
    const writer = await connect()
    await writer.query(`SET ROLE ${name}; BEGIN ISOLATION LEVEL SERIALIZABLE`)
    const items = [["due", "1 hour"], ["later", "3 hours"]].map(([key, after]) => ({
      payload: { text: key },
      key,
      after
    }))
    await writer.query(Effect.runSync(SqlInbox.addTasksStatement(p.task, items)))
    const { rows: [{ now }] } = await writer.query("SELECT clock_timestamp()::text AS now")
    await writer.query("SET CONSTRAINTS ALL IMMEDIATE")
    expect((await client.query("SELECT FROM pg_locks WHERE mode = 'SIReadLock'")).rowCount).toBe(0)
    await writer.query("COMMIT")
    expect((await client.query("SELECT FROM synod_inbox.messages WHERE created_at > $1", [now])).rowCount).toBe(2)

    await client.query("UPDATE synod_inbox.messages SET created_at = created_at - interval '2 hours'")
    const run = host([...p.types, SqlInbox.actor()])
    expect(await run(p.status("later"))).toBe("Delayed")
    await until(() => expect(p.ended).toEqual(["due"]))
  })

  it("gets many tasks from one statement in their order, or none", async () => {
    const { client, host, rows, sql, start } = await open()
    const p = probe()
    const texts = range(60).map((n) => `${n}\n"'\\`)
    const items = texts.map((text) => ({ payload: { text }, serialKey: "ann" }))
    const alone = start(sql())
    const large = { payload: { text: "x".repeat(6e6) } }
    await expect(alone(SqlInbox.addTasks(p.task, [...items, large]))).rejects.toThrow(/bytes, and the maximum/)
    await expect(alone(SqlInbox.addTask(p.task, large.payload))).rejects.toThrow(/bytes, and the maximum/)
    await alone(SqlInbox.addTasks(p.task, []))
    expect(await rows("messages")).toBe(0)

    const run = host([...p.types, SqlInbox.actor()])
    await run(rolledBack(Task.addAll(p.task, items)))
    await client.query(await alone(SqlInbox.addTasksStatement(p.task, items.slice(0, 20))))
    await run(transaction(Task.addAll(p.task, items.slice(20, 40))))
    await run(Task.addAll(p.task, items.slice(40)))
    await until(() => expect(p.ended).toEqual(texts))
  })
})
