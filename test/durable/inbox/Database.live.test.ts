/** The inbox beside the settings, roles and other users of the application's database. */
import { ConfigProvider, Effect, Layer, Redacted, Schema } from "effect"
import { Activity } from "effect/workflow"
import { connect, createServer } from "node:net"
import { ActorNode, DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { prefixOf } from "synod/durable/inbox/internal/body"
import { maxSeq, tableOf } from "synod/durable/inbox/internal/Table"
import * as SqlInbox from "synod/durable/SqlInbox"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { freePort } from "../../../benchmarks/harness/Ports.js"
import { binaries, start as startPostgres } from "../../../benchmarks/suites/commit/postgres.js"
import { message, notes, puppet } from "../actors/stage.js"
import { body, finish, Job, start as startJob } from "../workflows/office.js"
import { databases, increment, transaction, until, withSql } from "./live.js"

const Ledger = puppet("Ledger")
const types = [Ledger, SqlInbox.actor()]
const send = (text) => SqlInbox.send(Ledger, "ann", message(`note ${text}`))
const statementOf = (text) => Effect.runPromise(SqlInbox.sendStatement(Ledger, "ann", message(`note ${text}`)))
const delivered = Effect.andThen(SqlInbox.flush, notes(Ledger, "ann"))
const withTable = (use) => withSql((sql) => use(tableOf(sql)))

/** A proxy that counts the statements which pass it: the messages Query and Execute of the protocol. */
const countingProxy = async (port) => {
  const proxy = { port: 0, statements: 0 }
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1")
    let rest = Buffer.alloc(0)
    let start = 0 // the first message has no type
    near.on("data", (bytes) => {
      rest = Buffer.concat([rest, bytes])
      while (rest.length >= start + 4 && rest.length >= start + rest.readInt32BE(start)) {
        if (start === 1 && "QE".includes(String.fromCharCode(rest[0]))) proxy.statements++
        const isTlsRequest = start === 0 && rest.readInt32BE(0) === 8
        rest = rest.subarray(start + rest.readInt32BE(start))
        if (!isTlsRequest) start = 1
      }
    })
    near.pipe(far).pipe(near)
    near.on("error", () => {}).on("close", () => far.destroy())
    far.on("error", () => {}).on("close", () => near.destroy())
  })
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void server.close())
  proxy.port = server.address().port
  return proxy
}

describe.skipIf(binaries() === undefined)("the database of the SQL inbox", () => {
  const open = databases()

  it("gets at most 6 statements a second from an idle host, which then starts again as its owner", async () => {
    const { server, sql, start, url: direct } = await open()
    const proxy = await countingProxy(server.port)
    const url = direct.replace(`:${server.port}/`, `:${proxy.port}/`)
    const node = ActorNode.layer(types, {
      postgresUrl: url,
      listen: `127.0.0.1:${await freePort()}`,
      secret: "s".repeat(32)
    })
    const app = Layer.provideMerge(node, sql({ url: Redacted.make(url) }))
    const perSecond = Effect.gen(function*() {
      yield* DurableActors.ready
      yield* Effect.sleep(13_000)
      const [before, since] = [proxy.statements, performance.now()]
      yield* Effect.sleep(20_000)
      return 1_000 * (proxy.statements - before) / (performance.now() - since)
    })
    const rate = await start(Layer.empty)(Effect.provide(perSecond, app))
    expect(rate).toBeGreaterThan(1)
    expect(rate).toBeLessThanOrEqual(6)
    expect(await start(app)(Effect.andThen(send("again"), delivered))).toEqual(["again"])
  }, 120_000)

  it("is polled without reading the dead rows that a long transaction keeps", async () => {
    const { client, connect, sql, start } = await open()
    await (await connect()).query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    await client.query("INSERT INTO synod_inbox.messages (body) SELECT repeat('x', 500) FROM generate_series(1, 20000)")
    await client.query("DELETE FROM synod_inbox.messages; ANALYZE synod_inbox.messages")
    const fetched = withSql((sql) =>
      sql`SELECT pg_stat_get_xact_blocks_fetched('synod_inbox.messages'::regclass)::int AS n`
    )
    const pagesOf = async (use) => {
      const [[before], , [after]] = await start(sql())(transaction(fetched, withTable(use), fetched))
      return after.n - before.n
    }
    expect(await pagesOf((table) => table.backlog)).toBeGreaterThan(1_000)
    expect(await pagesOf((table) => table.hasAnyIn([["20001", maxSeq], ["19936", "19999"]]))).toBeLessThan(30)
  })

  it("keeps an inbox with any name apart from the others", async () => {
    const name = `pr "1" $$ 'x' $& synod_inbox.`
    const { client, counter, layerOf, logged, rows, sql, start } = await open()
    const own = SqlInbox.layerSchema(name)
    const counting = body(function*() {
      return yield* Activity.make({
        name: "count",
        success: Schema.String,
        execute: Effect.as(Effect.orDie(SqlInbox.once("count", increment)), "counted")
      })
    })
    const app = layerOf([...types, ActorWorkflows.engine()], counting)
    await expect(start(Layer.provide(app, own))(Effect.void)).rejects.toThrow(/lacks the tables.*pr ""1""/)
    await start(Layer.merge(sql(), own))(Effect.andThen(SqlInbox.migrate, send("layer")))
    await client.query(SqlInbox.migrationFor(name))
    await client.query(await statementOf("default"))
    const statement = SqlInbox.sendStatement(Ledger, "ann", message("note statement"))
    await client.query(await Effect.runPromise(Effect.provide(statement, own)))

    // the callers lack the layer
    const run = start(Layer.provide(app, own))
    expect(await run(delivered)).toEqual(["layer", "statement"])
    await run(transaction(startJob()))
    await run(ActorWorkflows.describe(Job, "a"))
    expect(await run(finish())).toBe("counted")
    expect([await counter(), await rows("messages"), await rows("receipts"), logged(/inbox/)]).toEqual([1, 1, 0, []])
  })

  it("takes the name of the schema from a variable, and refuses a malformed one", async () => {
    const { client, sql, start, url } = await open({ isMigrated: false })
    onTestFinished(() => void vi.unstubAllEnvs())
    vi.stubEnv("SYNOD_INBOX_SCHEMA", "preview")
    const withName = (name) =>
      Effect.provideService(
        ConfigProvider.ConfigProvider,
        ConfigProvider.fromEnvRecord(Object.fromEntries(new Map([["SYNOD_INBOX_SCHEMA", name]])), {
          preserveEmptyStrings: true
        })
      )
    const node = ActorNode.layer(types, { postgresUrl: url, network: "postgres", secret: "s".repeat(32) })
    const story = Effect.andThen(SqlInbox.migrate, Effect.provide(Effect.andThen(send("own"), delivered), node))
    expect(await start(sql())(withName("\"preview\"")(story))).toEqual(["own"])
    expect((await client.query("SELECT FROM preview.messages")).rowCount).toBe(0)
    await expect(start(sql())(withName("${BRANCH}")(send("lost")))).rejects.toThrow("SYNOD_INBOX_SCHEMA")
    expect(() => SqlInbox.layerSchema("x".repeat(64))).toThrow(RangeError)
  })

  it("refuses a host that lacks rights, with the statements that grant enough", async () => {
    const { client, host, logged, name, url } = await open()
    await client.query(`CREATE ROLE ${name} LOGIN; ALTER TABLE synod_inbox.rejected REPLICA IDENTITY DEFAULT`)
    await client.query(await statementOf("granted"))
    await client.query("INSERT INTO synod_inbox.messages (body) VALUES ('malformed')")
    const asRole = () =>
      host(types, Layer.effectDiscard(SqlInbox.migrate), { url: Redacted.make(url.replace(/\/\/\w+@/, `//${name}@`)) })
    const refusal = await asRole()(Effect.void).catch(({ message }) => message)
    await client.query(/GRANT.*;/.exec(refusal)[0])
    expect(await asRole()(delivered)).toEqual(["granted"])
    const { rows } = await client.query(
      `SELECT has_table_privilege('${name}', 'synod_inbox.messages', 'INSERT') AS may`
    )
    expect(rows).toEqual([{ may: true }])
    expect(logged(/permission/)).toEqual([])
  })

  it("may get its default tables after the start of a host", async () => {
    const { host } = await open({ isMigrated: false })
    const run = host(types, Layer.effectDiscard(SqlInbox.migrate))
    await run(send("late"))
    await until(async () => expect(await run(notes(Ledger, "ann"))).toEqual(["late"]))
  })

  it("may be serializable by default: migrations run together, and the relay aborts no transaction", async () => {
    const { client, connect, host, name, sql, start } = await open({ isMigrated: false })
    await client.query(`ALTER DATABASE ${name} SET default_transaction_isolation = serializable`)
    const first = await connect()
    await first.query(`BEGIN; ${SqlInbox.migration}`)
    const second = start(sql())(SqlInbox.migrate)
    await until(async () => expect((await client.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount).toBe(1))
    await first.query("COMMIT")
    await second

    const run = host(types)
    await first.query("BEGIN; SELECT n FROM counter")
    await run(increment)
    await run(Effect.andThen(send("other"), SqlInbox.flush))
    await first.query(await statementOf("order"))
    await first.query("COMMIT")
    expect(await run(delivered)).toEqual(["other", "order"])
  })

  it("may publish all tables, also those of an earlier release", async () => {
    const { client, sql, start } = await open()
    await client.query("CREATE PUBLICATION changes FOR ALL TABLES")
    for (const table of ["messages", "owner", "receipts", "rejected"]) {
      await client.query(`DELETE FROM synod_inbox.${table}`)
    }
    await client.query("ALTER TABLE synod_inbox.rejected REPLICA IDENTITY DEFAULT")
    await expect(client.query("DELETE FROM synod_inbox.rejected")).rejects.toThrow("replica identity")
    await start(sql())(SqlInbox.migrate)
    await client.query("DELETE FROM synod_inbox.rejected")
  })

  it("gives the ranges of many actors in one read, whatever their ids", async () => {
    const { sql, start } = await open()
    const run = start(sql())
    const ids = ["ann", "an", "\",\"tag\":", "\0\\ \u{1F600}"]
    await run(Effect.forEach([...ids, "ann", "bob"], (id) => SqlInbox.send(Ledger, id, message("pass"))))
    const prefixes = [...ids, "a"].map((id) => prefixOf({ type: Ledger.name, id }))
    const ranges = await run(withTable((table) => table.rangesOf(prefixes)))
    expect(prefixes.map((prefix) => ranges.get(prefix)?.join())).toEqual(["1,5", "2,2", "3,3", "4,4", undefined])
    expect(ranges.size).toBe(4)
  })

  it("keeps the default inbox of its node for a caller that has another schema", async () => {
    const { host } = await open()
    const run = host([...types, ActorWorkflows.engine()])
    await run(Effect.provide(transaction(startJob()), SqlInbox.layerSchema("other")))
    expect(await run(ActorWorkflows.describe(Job, "a"))).toMatchObject({ idempotencyKey: "a" })
  })

  it("is not read on a standby, where a host still starts", async () => {
    const { host, server, sql, start, url } = await open()
    const standby = await startPostgres({ standbyOf: server })
    onTestFinished(() => standby.stop())
    const config = { url: Redacted.make(url.replace(`:${server.port}/`, `:${standby.port}/`)) }
    const reads = withTable((table) =>
      Effect.forEach(
        [
          table.owner,
          table.backlog,
          table.receivers({ limit: 1, seed: "", fullGroups: [], fullActors: [] }),
          table.oldest([], 1),
          table.rangesOf([]),
          table.hasAny([]),
          table.hasAnyIn([])
        ],
        Effect.flip
      )
    )
    for (const { message } of await start(sql(config))(reads)) expect(message).toMatch("standby")
    await host(types, undefined, config)(DurableActors.ready)
  })
})
