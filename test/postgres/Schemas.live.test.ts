/** What an administrator does to a schema: grant rights on it, rename it and copy it. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema, Stream } from "effect"
import { execFileSync } from "node:child_process"
import { join } from "node:path"
import { Client } from "pg"
import { Actor, ActorArchive, DurableActor, DurableActors, KeyValue, LogConsensus } from "synod"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import type { TxId } from "synod/services/commit/AtomicCommit"
import * as PostgresLog from "synod/services/PostgresLog"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { identityIn } from "../../src/durable/actors/internal/stores/lineage.js"
import { identifier } from "../../src/postgres/sql.js"
import { quiet } from "../services/support.js"
import { startOf, storeOf, withClient } from "./support.js"

class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}

const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0, sql: true }).on({
  Add: (count, { amount }) => Actor.reply(count + amount, count + amount)
})

describe.skipIf(binaries() === undefined)("schemas in PostgreSQL", { concurrent: false }, () => {
  let server: Server
  let admin: Client
  beforeAll(async () => {
    server = await start()
    admin = new Client({ host: server.host, port: server.port, user: "synod", database: "postgres" })
    await admin.connect()
    await admin.query(`REVOKE ALL ON DATABASE postgres FROM PUBLIC; REVOKE ALL ON SCHEMA public FROM PUBLIC;
      CREATE USER owner; CREATE USER app; GRANT CONNECT, CREATE ON DATABASE postgres TO owner;
      GRANT CONNECT ON DATABASE postgres TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner REVOKE ALL ON ROUTINES FROM PUBLIC;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner REVOKE ALL ON TYPES FROM PUBLIC`)
  })
  afterAll(() => admin?.end().finally(server.stop))

  const as = (username: string) => ({
    host: server.host,
    port: server.port,
    database: "postgres",
    username,
    connectTimeout: 60_000
  })
  const query = (text: string) =>
    Effect.tryPromise({ try: async () => (await admin.query(text)).rows?.flatMap(Object.values), catch: String })
  const run = (program: string, args: Array<string>, input = "") =>
    execFileSync(join(binaries()!, program), [...args, `postgres://synod@127.0.0.1:${server.port}/postgres`], { input })
      .toString()
  const migrate = (schema: string) =>
    quiet(Effect.provide(PostgresActorStore.migrate({ schema, partitions: 2, sql: true }), PgClient.layer(as("owner"))))
  const add = (schema: string, amount: number, user = "owner") =>
    Effect.flatMap(DurableActor.ref(Counter, "one"), (ref) => DurableActor.ask(ref, new Add({ amount }))).pipe(
      Effect.provide(Layer.provide(DurableActors.layer([Counter]), storeOf(as(user), schema))),
      quiet
    )
  /** The table and its view must agree, also in a renamed or copied schema. */
  const statesOf = (schema: string) =>
    query(
      `SELECT state FROM ${identifier(schema)}.json_states JOIN ${identifier(schema)}.actor_states_exact USING (state)`
    )
  const identityOf = (schema: string) =>
    Layer.build(storeOf(as("owner"), schema)).pipe(
      Effect.flatMap((context) => Context.get(context, ActorStore).coordinate([], [])),
      Effect.map(identityIn),
      Effect.scoped,
      quiet
    )

  /** The number of partitions that are paused. */
  const pausesOf = (schema: string) =>
    query(`SELECT count(*)::int FROM ${identifier(schema)}.counters WHERE key = '~paused'`)
  const copy = (from: string, to: string) =>
    run("psql", ["-v", "ON_ERROR_STOP=1"], run("pg_dump", ["-n", from]).replaceAll(from, to))

  const onTables = (schema: string, tables: string) =>
    tables.split(" ").flatMap((table) =>
      ["SELECT", "INSERT", "UPDATE", "DELETE"].map((right) => `${right} ON ${schema}.${table}`)
    )
  const rightsOnStore = (schema: string) => [
    "CONNECT ON DATABASE postgres",
    `USAGE ON SCHEMA ${schema}`,
    `SELECT ON ${schema}.store_version`,
    ...onTables(
      schema,
      "actors answers counters dead_letters events expiry jobs keys members outbox partitions reminders schemas"
    ),
    ...["coordinate", "commit_batches", "commit_foreign", "get_rows", "scan_rows"].map((name) =>
      `EXECUTE ON ROUTINE ${schema}.${name}`
    )
  ]
  const grant = (rights: Array<string>) => query(rights.map((right) => `GRANT ${right} TO app`).join(";"))
  const needsEach = <A>(rights: Array<string>, layer: Layer.Layer<A, Error>) =>
    Effect.forEach(rights, (right) =>
      Effect.gen(function*() {
        yield* query(`REVOKE ${right} FROM app`)
        expect(yield* startOf(layer), right).toMatch(new RegExp(`(lacks|denied).*${right.split(/[ .]/).at(-1)}`))
        yield* grant([right])
      }))

  it.live("a host works with the listed rights, and names each one that it lacks", () =>
    Effect.gen(function*() {
      yield* migrate("granted")
      yield* grant(rightsOnStore("granted"))
      expect([yield* add("granted", 1, "app"), yield* statesOf("granted")]).toEqual([1, [1]])
      const store = storeOf(as("app"), "granted")
      yield* quiet(Effect.provide(Stream.runDrain(ActorArchive.backupStream()), store))
      yield* needsEach(rightsOnStore("granted"), store)
    }))

  it.live("so does a log, also in a renamed schema", () =>
    Effect.gen(function*() {
      yield* quiet(Effect.provide(PostgresLog.migrate(), PgClient.layer(as("owner"))))
      yield* query("ALTER SCHEMA synod RENAME TO logs")
      const rights = [
        "USAGE ON SCHEMA logs",
        "SELECT ON logs.version",
        ...onTables("logs", "entry lease log piece snapshot")
      ]
      yield* grant(rights)
      const log = PostgresLog.layerConnect(as("app"), { schema: "logs", timeout: "1 minute" })
      const consensus = Layer.provide(LogConsensus.layer({ node: "a", cluster: "c" }), log)
      yield* quiet(Effect.provide(KeyValue.put("a", "b"), Layer.provide(KeyValue.layer, consensus)))
      yield* needsEach(rights, log)
    }))

  it.live("a network needs only CONNECT, and a participant also the rights of its work", () =>
    Effect.gen(function*() {
      yield* query(`CREATE USER guest; GRANT CONNECT ON DATABASE postgres TO guest`)
      expect(yield* startOf(withClient("network", as("guest")))).toBe("started")
      yield* query("CREATE TABLE item (); GRANT USAGE ON SCHEMA public TO guest; GRANT INSERT ON item TO guest")
      yield* Effect.gen(function*() {
        const sql = yield* PgClient.PgClient
        const participant = yield* PostgresParticipant.make({
          id: "p",
          owner: "a",
          work: () => sql`INSERT INTO item DEFAULT VALUES`
        })
        for (const tx of ["a:1:1", "a:1:2"]) yield* participant.prepare(tx as TxId, undefined)
        yield* participant.abort("a:1:1" as TxId)
        yield* Stream.runForEach(participant.recover, participant.commit)
      }).pipe(Effect.provide(PgClient.layer(as("guest"))))
      expect(yield* query("SELECT 1 FROM item")).toEqual([1])
    }))

  it.live.each([
    { live: "live", aside: `it's "$1" $$ \\`, isOld: false },
    { live: `an "old`, aside: "old", isOld: true }
  ])(
    "a schema that is renamed to $aside never touches its successor",
    ({ aside, isOld, live }) =>
      Effect.gen(function*() {
        const [from, to] = [identifier(live), identifier(aside)]
        yield* add(live, 1)
        yield* grant(rightsOnStore(from))
        if (isOld) yield* query(`COMMENT ON TABLE ${from}.store_version IS NULL`) // as a dump without comments
        expect(yield* add(live, 0, "app")).toBe(1)
        yield* query(`ALTER SCHEMA ${from} RENAME TO ${to}`)
        yield* add(live, 20)

        const procedures = yield* query(
          "SELECT DISTINCT proname FROM pg_proc WHERE prokind = 'p' AND proname LIKE '%json'"
        )
        const calls = procedures.map((name) => `CALL ${to}.${name}()`)
        for (const statement of [`DELETE FROM ${to}.actors`, ...calls]) {
          expect(yield* Effect.flip(query(statement))).toContain("renamed or copied")
        }
        expect(yield* startOf(storeOf(as("app"), aside))).toMatch(/renamed or copied.*migrate/)

        const identities = yield* Effect.forEach([aside, aside, live], identityOf, { concurrency: 3 })
        expect(identities.map((one) => one === identities[0])).toEqual([true, true, false])
        expect(yield* add(aside, 300, "app")).toBe(301)
        yield* Effect.forEach(calls, query)
        expect([yield* statesOf(aside), yield* statesOf(live), yield* add(live, 0)]).toEqual([[301], [20], 20])
        expect(yield* pausesOf(aside)).toEqual([0])
      })
  )

  it.live("a copy begins paused, unless no host has served its source", () =>
    Effect.gen(function*() {
      yield* migrate("pattern")
      copy("pattern", "unserved")
      yield* add("pattern", 1)
      copy("pattern", "served")
      const schemas = ["pattern", "unserved", "served"]
      yield* Effect.forEach(schemas, (schema) => add(schema, 1))
      expect(yield* Effect.forEach(schemas, pausesOf)).toEqual([[0], [0], [2]])
    }))

  it.live("a dump that is loaded under another name is another store", () =>
    Effect.gen(function*() {
      yield* add("original", 1)
      copy("original", "twin")
      expect([yield* add("twin", 20), yield* statesOf("twin"), yield* statesOf("original")]).toEqual([21, [21], [1]])
      expect(yield* identityOf("twin")).not.toBe(yield* identityOf("original"))
      yield* query("DROP FUNCTION twin.get_rows")
      expect(yield* startOf(storeOf(as("owner"), "twin"))).toContain("get_rows is missing")
    }))
})
