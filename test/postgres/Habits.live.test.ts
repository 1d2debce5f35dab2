/** What an application or an administrator has set for other tables changes no result, or is refused with its cause. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as PgTypes from "@effect/sql-pg/PgTypes"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Result, Schema } from "effect"
import { Client } from "pg"
import { Actor, DurableActor, DurableActors } from "synod"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { clientOf } from "../network/postgresClient.js"
import { quiet } from "../services/support.js"

class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}

const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 }).on({
  Deposit: (balance, { amount }) => Actor.reply(balance + amount, balance + amount)
})

/** Synod opens all connections, or those for its data, or none. */
const ways = ["connect", "own", "shared"] as const
type Way = typeof ways[number]

interface Habit {
  readonly name: string
  /** Statements of an administrator that begin and end it. */
  readonly sql?: readonly [begin: string, end: string]
  /** Changes the global codecs of the driver, and returns how to undo that. */
  readonly driver?: () => () => void
  readonly refusal?: RegExp
  readonly refusedWays?: ReadonlyArray<Way>
}

const setting = (name: string, refusal?: RegExp): Habit => ({
  name,
  sql: [`ALTER ROLE app SET ${name}`, "ALTER ROLE app RESET ALL"],
  refusal
})

/** `change` gets the value that the built-in codec reads. */
const parser = <A>(name: string, type: number, change: (value: A) => unknown, refusedWays: Array<Way>): Habit => ({
  name: `a parser that gives ${name}`,
  driver: () => {
    const usual = PgTypes.makeRegistry()
    PgTypes.register(type, {
      encode: (value) => PgTypes.encode(value, type, usual),
      decode: (bytes) => Result.map(PgTypes.decode(bytes, type, 1, usual), (value) => change(value as A))
    })
    return () => PgTypes.unregister(type)
  },
  refusal: /likely cause is a type parser/,
  refusedWays
})

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")

const security = (change: string) => `ALTER TABLE bank.actors ${change}; ALTER TABLE bank.entry ${change}`

const habits: ReadonlyArray<Habit> = [
  parser("bytea as text", 17, hex, ["shared"]),
  parser("other bytes for bytea", 17, (bytes: Uint8Array) => Buffer.from(hex(bytes)), ["shared"]),
  parser("bigint as text", 20, String, []),
  parser("a rounded bigint", 20, (value) => Math.fround(Number(value)), ["shared"]),
  parser("integer as text", 23, String, []),
  parser("boolean as text", 16, String, ["own", "shared"]),
  parser("trimmed text", 25, (text: string) => text.trim(), ["own", "shared"]),
  {
    name: "settings of formats, transactions and time",
    sql: [
      [
        "bytea_output = escape",
        "client_encoding = LATIN1",
        "standard_conforming_strings = off",
        "DateStyle = German",
        "IntervalStyle = sql_standard",
        "extra_float_digits = -15",
        "search_path = ''",
        "quote_all_identifiers = on",
        "default_transaction_isolation = serializable",
        "session_replication_role = replica",
        "statement_timeout = '1min'"
      ].map((one) => `ALTER ROLE app SET ${one}`).join(";"),
      "ALTER ROLE app RESET ALL"
    ]
  },
  setting("search_path = shadow, public"),
  setting("search_path = shadow, pg_catalog", /hides the built-in encode/),
  setting("array_nulls = off", /array_nulls = on/),
  {
    name: "row-level security",
    sql: [security("ENABLE ROW LEVEL SECURITY"), security("DISABLE ROW LEVEL SECURITY")],
    refusal: /row-level security applies/
  }
]

describe.skipIf(binaries() === undefined)("the habits of other users of PostgreSQL", { concurrent: false }, () => {
  let server: Server
  let admin: Client
  const login = (username: string) => ({ host: server.host, port: server.port, database: "bank", username })
  const options = { schema: "bank", timeout: "1 minute" } as const
  const query = (text: string) => Effect.promise(() => admin.query(text))

  const given = (way: "own" | "shared") =>
    Layer.effect(PgClient.PgClient, clientOf(way, server.port, { database: "bank", username: "app" }))
  const storeOf = (way: Way) =>
    Layer.provide(
      way === "connect"
        ? PostgresActorStore.layerConnect(login("app"), { ...options, node: "a" })
        : Layer.provide(PostgresActorStore.layer({ ...options, node: "a" }), given(way)),
      Network.layerMemory()
    )
  const logOf = (way: Way) =>
    Effect.flatMap(
      Layer.build(
        way === "connect"
          ? PostgresLog.layerConnect(login("app"), options)
          : Layer.provide(PostgresLog.layer(options), given(way))
      ),
      (context) => Context.get(context, SharedLog).open("log")
    )

  const deposit = (store: Layer.Layer<ActorStore, Error>, id: string, amount: number) =>
    Effect.flatMap(DurableActor.ref(Account, id), (ref) => DurableActor.ask(ref, new Deposit({ amount }))).pipe(
      Effect.provide(Layer.provide(DurableActors.layer([Account]), store))
    )
  const allBytes = Uint8Array.from({ length: 256 }, (_, i) => i)
  const echo = (way: Way) =>
    Effect.scoped(Effect.gen(function*() {
      const log = yield* logOf(way)
      const { previous } = yield* log.append([allBytes, allBytes])
      return (yield* log.read(previous!, 5)).entries.map(({ data }) => Uint8Array.from(data))
    }))
  const outcomeOf = <A>(effect: Effect.Effect<A, Error>) =>
    Effect.match(effect, { onSuccess: (value) => value, onFailure: ({ message }) => message })

  beforeAll(async () => {
    server = await start()
    const connect = async (database: string) => {
      admin = new Client({ host: server.host, port: server.port, user: "synod", database })
      await admin.connect()
    }
    await connect("postgres")
    // this collation ignores punctuation, so it orders the keys differently from their bytes
    const { rows } = await admin.query("SELECT current_setting('server_version_num')::int >= 150000 AS icu")
    const collation = rows[0].icu ? "LOCALE_PROVIDER icu ICU_LOCALE 'en-u-ka-shifted'" : ""
    await admin.query(`CREATE DATABASE bank TEMPLATE template0 ${collation}`)
    await admin.end()
    await connect("bank")
    const migrations = [PostgresActorStore.migrate({ schema: "bank", partitions: 2 }), PostgresLog.migrate(options)]
    await Effect.runPromise(quiet(Effect.provide(Effect.all(migrations), PgClient.layer(login("synod")))))
    await admin.query(`CREATE USER app; CREATE SCHEMA shadow; GRANT USAGE ON SCHEMA bank, shadow TO app;
      GRANT ALL ON ALL TABLES IN SCHEMA bank TO app;
      CREATE FUNCTION shadow.encode(bytea, text) RETURNS text LANGUAGE sql AS $$ SELECT '' $$`)
  })
  afterAll(() => admin?.end().finally(server.stop))

  const during = ({ driver, sql }: Habit) =>
    Effect.gen(function*() {
      if (sql !== undefined) yield* Effect.acquireRelease(query(sql[0]), () => query(sql[1]))
      if (driver !== undefined) yield* Effect.acquireRelease(Effect.sync(driver), (undo) => Effect.sync(undo))
    })

  for (const habit of habits) {
    it.live(`law: an account keeps its balance, and a log its bytes, under ${habit.name}`, () =>
      quiet(Effect.gen(function*() {
        const { name, refusal, refusedWays = refusal === undefined ? [] : ways } = habit
        let balance = yield* deposit(storeOf("connect"), name, 100)
        for (const way of ways) {
          const outcomes = yield* Effect.scoped(Effect.andThen(
            during(habit),
            Effect.all([outcomeOf(deposit(storeOf(way), name, 1)), outcomeOf(echo(way))])
          ))
          expect(outcomes, way).toEqual(
            refusedWays.includes(way)
              ? [expect.stringMatching(refusal!), expect.stringMatching(refusal!)]
              : [++balance, [allBytes, allBytes]]
          )
        }
        expect(yield* deposit(storeOf("connect"), name, 0)).toBe(balance)
      })))
  }

  it.live.each([habits[0]!, habits.at(-1)!])(
    "reads fail if $name comes after the start",
    (habit) =>
      quiet(Effect.gen(function*() {
        yield* deposit(storeOf("connect"), "late", 100)
        const store = Context.get(yield* Layer.build(storeOf("shared")), ActorStore)
        const log = yield* logOf("shared")
        const { previous } = yield* log.append([allBytes])
        yield* during(habit)
        const range = { table: "actors", after: "", before: undefined, limit: 9 } as const
        const reads: ReadonlyArray<Effect.Effect<unknown, Error>> = [
          store.get([0, 1].map((partition) => ({ table: "actors", partition, key: "Account/late" }))),
          store.scan([0, 1].map((partition) => ({ ...range, partition }))),
          log.read(previous!, 1)
        ]
        for (const read of reads) {
          const outcome = yield* outcomeOf(Effect.as(read, "works"))
          expect(outcome).toMatch(habit.refusal!)
        }
      }))
  )

  it.live("a store that borrows a connection, because its login is refused, takes no other bytes from it", () =>
    quiet(Effect.gen(function*() {
      const key = { table: "actors", partition: 0, key: "borrowed" } as const
      yield* Effect.acquireRelease(
        query("INSERT INTO bank.actors (partition, key, value) VALUES (0, 'borrowed', decode('07', 'hex'))"),
        () => query("DELETE FROM bank.actors WHERE key = 'borrowed'")
      )
      const client = PgClient.layer({ ...login("app"), idleTimeout: "1 hour" })
      const layer = Layer.provide(PostgresActorStore.layer({ ...options, node: "a" }), [client, Network.layerMemory()])
      const store = Context.get(yield* Layer.build(layer), ActorStore)
      const read = outcomeOf(Effect.map(store.get([key]), ([value]) => `bytes ${Array.from(value!)}`))
      yield* during({ name: "no login", sql: ["ALTER ROLE app NOLOGIN", "ALTER ROLE app LOGIN"] })
      expect(yield* read).toBe("bytes 7")
      yield* during(habits[1]!)
      expect(yield* read).toMatch(habits[1]!.refusal!)
    })))

  it.live("the options of a client that rename columns change nothing", () =>
    quiet(Effect.gen(function*() {
      const upper = (name: string) => name.toUpperCase()
      const client = PgClient.layer({ ...login("app"), transformResultNames: upper, transformQueryNames: upper })
      const store = Layer.provide(PostgresActorStore.layer({ ...options, node: "a" }), [client, Network.layerMemory()])
      expect([yield* deposit(store, "renamed", 100), yield* deposit(store, "renamed", 1)]).toEqual([100, 101])
    })))

  it.live("the option sql is refused where its triggers would not run", () =>
    quiet(Effect.gen(function*() {
      yield* during(setting("session_replication_role = replica"))
      const migration = Effect.provide(PostgresActorStore.migrate({ schema: "bank", sql: true }), given("own"))
      expect(yield* outcomeOf(migration)).toContain("session_replication_role = origin")
    })))
})
