/** The views of the option `sql`, from envelopes that the tests write. */
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { createHash } from "node:crypto"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { identifier } from "../../../../src/postgres/sql.js"
import type { Table, Write } from "../../../../src/protocols/durable-actors/Rows.js"
import { client } from "../../../services/consensus/shared-log/postgres.js"
import { quiet } from "../../../services/support.js"
import { batch, put } from "./conformance.js"

let written = 0

/** The private bytes differ each time. */
const envelope = (key: string, json: object | string, table: Table = "actors"): Write<Uint8Array> => {
  const text = Buffer.from(typeof json === "string" ? json : JSON.stringify(json))
  const value = Buffer.concat([Buffer.alloc(5, 3), text, Buffer.from([0, 255, written++])])
  value.writeUInt32BE(text.length, 1)
  return { table, key, value }
}

const show = (id: string, state: unknown, ...generations: Array<string>) =>
  envelope(`Show/${id}`, { type: "Show", id, generations, state })

const seat = (id: string, generation: string, key: number, value: unknown) =>
  envelope(`%r/${generation}/${key}`, { type: "Show", id, collection: "seats", generation, key, value })

const range = (length: number) => Array.from({ length }, (_, i) => i)

describe.skipIf(binaries() === undefined)("JSON of durable actors in PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const open = (schema: string, login: Parameters<typeof client>[1] = {}) =>
    quiet(Effect.gen(function*() {
      const context = yield* PostgresActorStore.layer({ node: "a", schema, partitions: 2, timeout: "1 minute" }).pipe(
        Layer.provide(Network.layerMemory()),
        Layer.provideMerge(client(server, login)),
        Layer.build
      )
      const [store, sql] = [Context.get(context, ActorStore), Context.get(context, PgClient)]
      /** `~` stands for the schema. */
      const query = (text: string) =>
        Effect.map(sql.unsafe(text.replaceAll("~", () => identifier(schema))), (rows) => rows.map(Object.values))
      const commitTo = (partition: number, ...writes: Array<Write<Uint8Array>>) =>
        store.commit([batch(partition, 0, ++written, ...writes)])
      return {
        sql,
        query,
        commitTo,
        commit: (...writes: Array<Write<Uint8Array>>) => commitTo(0, ...writes),
        prepare: quiet(store.prepareJson!),
        states: query("SELECT id, state FROM ~.actor_states ORDER BY 1, 2"),
        seats: query("SELECT id, key, value FROM ~.actor_rows ORDER BY 1, 2"),
        errors: query("SELECT id, error FROM ~.actor_errors ORDER BY row_key")
      }
    }))

  const prepared = (...args: Parameters<typeof open>) => Effect.tap(open(...args), ({ prepare }) => prepare)

  it.live("follows each commit, and shows a row while its actor lists its generation", () =>
    Effect.gen(function*() {
      const { commit, commitTo, query, seats, states } = yield* prepared(`it's "$1" $$ \\`)
      yield* commit(show("a", 1, "1"), seat("a", "1", 7, "ann"), seat("a", "2", 8, "bob"), put("actors", "x", ""))
      yield* commitTo(1, seat("a", "1", 9, "of another partition"))
      expect([yield* states, yield* seats]).toEqual([[["a", 1]], [["a", 7, "ann"]]])
      const versions = query("SELECT xmin::text, xmax::text FROM ~.json_states")
      const before = yield* versions
      yield* commit(show("a", 1, "1"), seat("a", "1", 7, "cy"))
      expect([yield* versions, yield* seats]).toEqual([before, [["a", 7, "cy"]]])
      yield* commit(show("a", 2, "2"), show("b", 3))
      expect([yield* states, yield* seats]).toEqual([[["a", 2], ["b", 3]], [["a", 8, "bob"]]])
      yield* commit(put("actors", "%r/2/8"), put("actors", "Show/b", "private"))
      expect([yield* states, yield* seats]).toEqual([[["a", 2]], []])
      const id = createHash("shake256", { outputLength: 3_072 }).digest("base64")
      const twins = [1, 2].map((state) => ({ ...show(id, state), key: `twin${state}` }))
      yield* commit(put("actors", "Show/a"), ...twins)
      expect(yield* states).toEqual([[id, 1], [id, 2]])
    }))

  it.live("copies older rows, while several nodes start and commits go on", () =>
    Effect.gen(function*() {
      const { commitTo, prepare, query } = yield* open("older")
      yield* commitTo(0, ...range(5).map((i) => show(`large${i}`, "x".repeat(600_000))))
      yield* commitTo(1, ...range(2_500).map((i) => show(`${i}`, 0)))
      expect(yield* query("SELECT 1 FROM pg_trigger WHERE tgrelid = '~.actors'::regclass")).toEqual([])
      const traffic = Effect.forEach(
        range(100),
        (i) => commitTo(1, show(`${25 * i}`, 1), put("actors", `Show/${25 * i + 1}`))
      )
      yield* Effect.all([traffic, prepare, prepare, prepare], { concurrency: 4 })
      expect(yield* query("SELECT count(*)::int AS n, count(*) FILTER (WHERE state = '1')::int FROM ~.actor_states"))
        .toEqual([[2_405, 100]])
      expect(yield* query("SELECT version FROM ~.store_version ORDER BY 1")).toEqual([[1], [2], [3]])
    }))

  it.live("stops waiting for a lock, and is complete after the copy and all partitions", () =>
    Effect.gen(function*() {
      const { commitTo, prepare, query, sql } = yield* open("locked")
      const mark = (type: string, isComplete: boolean) => envelope(`~derived/${type}`, { type, isComplete }, "counters")
      yield* commitTo(0, mark("A", true), mark("B", true), mark("C", true), put("counters", "~derived/D", "private"))
      yield* commitTo(1, mark("A", true), mark("B", false))
      const types = query("SELECT type, is_complete FROM ~.actor_types ORDER BY 1")
      const holder = yield* sql.reserve
      for (const text of ["BEGIN", "LOCK locked.actors IN ROW EXCLUSIVE MODE"]) yield* holder.executeRaw(text, [])
      expect((yield* Effect.flip(prepare)).detail).toContain("pg_locks")
      expect(yield* types).toEqual([["A", false], ["B", false], ["C", false]])
      yield* holder.executeRaw("COMMIT", [])
      yield* prepare
      expect(yield* types).toEqual([["A", true], ["B", false], ["C", false]])
    }))

  it.live("needs no further right after an administrator has migrated", () =>
    Effect.gen(function*() {
      const { query, sql, states } = yield* open("rights")
      yield* query("CREATE ROLE clerk LOGIN")
      yield* query("GRANT USAGE ON SCHEMA ~ TO clerk")
      yield* query("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ~ TO clerk")
      const clerk = yield* open("rights", { username: "clerk" })
      expect((yield* Effect.flip(clerk.prepare)).detail).toContain("migrate({ sql: true })")
      yield* quiet(Effect.provideService(PostgresActorStore.migrate({ schema: "rights", sql: true }), PgClient, sql))
      yield* clerk.prepare
      yield* clerk.commit(show("a", 1))
      expect(yield* states).toEqual([["a", 1]])
    }))

  it.live("JSON that the database refuses fails no commit, and is listed", () =>
    Effect.gen(function*() {
      yield* (yield* open("admin")).query("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0")
      const { commit, errors, seats, states } = yield* prepared("refused", { database: "latin" })
      const deep = `{"type":"Show","id":"c","generations":[],"state":${"[".repeat(1e5)}${"]".repeat(1e5)}}`
      yield* commit(show("a", 1), show("b", 2))
      yield* commit(show("a", "é"), show("b", "€", "1"), seat("b", "1", 7, "ann"), envelope("Show/c", deep))
      yield* commit({ table: "actors", key: "cut", value: Uint8Array.of(3, 255) }, seat("b", "1", 8, "€"))
      expect(yield* states).toEqual([["a", "é"], ["b", null], ["c", null]])
      expect(yield* seats).toEqual([["b", 7, "ann"], ["b", 8, null]])
      expect((yield* errors).join("\n")).toMatch(/^b,.*LATIN1.*\nb,.*LATIN1.*\nc,stack depth.*\n,invalid input.*$/)
      yield* commit(show("b", 3), put("actors", "Show/c"), put("actors", "cut", "private"), put("actors", "%r/1/8"))
      expect([yield* states, yield* errors]).toEqual([[["a", "é"], ["b", 3]], []])
    }))

  it.live.each([
    { rule: "CREATE INDEX ON ~.json_states ((1 / (state::int - 3))) WHERE id = 'a'", left: [["a", null]] },
    { rule: "ALTER TABLE ~.json_states ADD UNIQUE (state) INITIALLY DEFERRED", left: [["a", null]] },
    { rule: "ALTER TABLE ~.json_states ADD CHECK (id <> 'a' OR (state = '1') IS TRUE)", left: [] },
    {
      rule: "ALTER TABLE ~.json_states ADD UNIQUE (id, state); CREATE TABLE ~.notes AS TABLE ~.actor_states;" +
        "ALTER TABLE ~.notes ADD FOREIGN KEY (id, state) REFERENCES ~.json_states (id, state)",
      left: []
    }
  ])("a rule of a user fails no commit, and no old state shows: $rule", ({ left, rule }) =>
    Effect.gen(function*() {
      const { commit, errors, query, states } = yield* prepared(`rule${written++}`)
      yield* commit(show("a", 1), show("b", 3))
      yield* Effect.forEach(rule.split(";"), query)
      yield* commit(show("a", 3), show("c", 4))
      expect(yield* states).toEqual([...left, ["b", 3], ["c", 4]])
      expect(yield* errors).toEqual([["a", expect.any(String)]])
      yield* commit(show("a", 1))
      expect([yield* states, yield* errors]).toEqual([[["a", 1], ["b", 3], ["c", 4]], []])
    }))

  it.live("copies refused rows again with the statement of the guide", () =>
    Effect.gen(function*() {
      const { commit, errors, query, states } = yield* prepared("again")
      yield* query("CREATE INDEX numbers ON ~.json_states ((state::int))")
      yield* commit(show("a", "text"))
      yield* query("DROP INDEX ~.numbers")
      yield* query(
        "CALL ~.retry_json()"
      )
      expect([yield* states, yield* errors]).toEqual([[["a", "text"]], []])
    }))

  it.live("takes one subtransaction for many rows, and answers from indexes", () =>
    Effect.gen(function*() {
      const { commit, query } = yield* prepared("plans")
      yield* commit(...range(3_000).flatMap((i) => [show(`${i}`, i, `${i}`), seat(`${i}`, `${i}`, 1, i)]))
      expect(yield* query("SELECT DISTINCT xmin::text FROM ~.json_states")).toHaveLength(1)
      yield* query("CREATE INDEX ON ~.json_rows (value) WHERE type = 'Show'")
      yield* query("ANALYZE ~.json_states, ~.json_rows")
      for (const from of ["actor_states WHERE id", "actor_rows WHERE id", "actor_rows WHERE value"]) {
        const plan = (yield* query(`EXPLAIN ANALYZE SELECT * FROM ~.${from} = '7' AND type = 'Show'`)).join("\n")
        expect(plan).not.toMatch(/Seq Scan on json_(states|rows)|Rows Removed/)
      }
    }))
})
