/** What SQL sees of running actors with the option `sql`. */
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Schedule, Schema, Stream } from "effect"
import { isDeepStrictEqual } from "node:util"
import { Actor, ActorArchive, DurableActor, DurableActors, Network } from "synod"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { reasonOf } from "synod/postgres/sql"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { client } from "../../../services/consensus/shared-log/postgres.js"
import { quiet } from "../../../services/support.js"
import { settle, shelf, step } from "../collections/shelf.js"

class Hold
  extends Actor.Request("Hold", { payload: { seat: Schema.Int, buyer: Schema.String }, success: Schema.Void })
{}
class Clear extends Actor.Request("Clear", { payload: {}, success: Schema.Void }) {}
class Close extends Actor.Request("Close", { payload: {}, success: Schema.Void }) {}

const showOf = (sql: boolean) =>
  DurableActor.make("Show", {
    messages: [Hold, Clear, Close],
    state: Schema.Struct({ last: Schema.String }),
    initial: () => ({ last: "" }),
    collections: { seats: DurableActor.map(Schema.Int, Schema.String) },
    sql
  })

const timing = { handoverTimeout: 20, lostAfter: "2 seconds" } as const

const host = (sql: boolean) =>
  DurableActors.layer([
    showOf(sql).on((self) => ({
      Hold: (_, { buyer, seat }) => {
        self.collections.seats.set(seat, buyer)
        return Actor.reply(undefined, { last: buyer })
      },
      Clear: (state) => {
        self.collections.seats.clear()
        return Actor.reply(undefined, state)
      },
      Close: (state) => {
        self.delete()
        return Actor.reply(undefined, state)
      }
    }))
  ], timing)

const Show = showOf(true)
const ask = (id: string, message: Clear | Close | Hold) =>
  Effect.flatMap(DurableActor.ref(Show, id), (show) => DurableActor.ask(show, message))
const hold = (id: string, seat: number, buyer: string) => ask(id, new Hold({ seat, buyer }))

const query = (text: string) =>
  Effect.flatMap(PgClient, (sql) => Effect.map(sql.unsafe(text), (rows) => rows.map(Object.values)))

/** The states, and then the seats. */
const seen = (schema: string, suffix = "") =>
  Effect.zipWith(
    query(`SELECT id, state FROM ${schema}.actor_states${suffix} ORDER BY 1`),
    query(`SELECT id, key, value FROM ${schema}.actor_rows${suffix} ORDER BY 1, 2`),
    (states, seats) => [...states, ...seats]
  )

/** The views may not exist yet. */
const until = (text: string, rows: unknown) =>
  Effect.repeat(Effect.orElseSucceed(query(text), () => undefined), {
    until: (found) => isDeepStrictEqual(found, rows),
    schedule: Schedule.spaced(20)
  })

const complete = (schema: string) => until(`TABLE ${schema}.actor_types`, [["Show", true]])

describe.skipIf(binaries() === undefined)("the option sql", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const store = (schema: string) =>
    PostgresActorStore.layer({ node: "a", schema, partitions: 2 }).pipe(
      Layer.provide(Network.layerMemory()),
      Layer.provideMerge(client(server))
    )
  const on = (schema: string, sql: boolean) => Effect.provide(Layer.provideMerge(host(sql), store(schema)))
  const ann = [["a", { last: "ann" }], ["a", 1, "ann"]]

  it.live("shows each answered step", () =>
    Effect.gen(function*() {
      yield* complete("steps")
      yield* hold("a", 1, "ann")
      expect(yield* seen("steps")).toEqual(ann)
      yield* ask("a", new Clear())
      expect(yield* seen("steps")).toEqual([ann[0]])
      yield* hold("a", 2, "\0\ud800\\u0000😀")
      const shown = "\ufffd\ufffd\\u0000😀"
      expect(yield* seen("steps")).toEqual([["a", { last: shown }], ["a", 2, shown]])
      yield* ask("a", new Close())
      expect(yield* seen("steps")).toEqual([])
      yield* until("TABLE steps.json_rows", [])
    }).pipe(on("steps", true), quiet))

  it.live("keeps the seats of a refused state, and names a refused seat", () =>
    Effect.gen(function*() {
      yield* complete("rules")
      yield* query("CREATE INDEX ON rules.json_states ((state::int))")
      yield* query("CREATE INDEX ON rules.json_rows ((value::int)) WHERE key = '2'")
      yield* Effect.all([hold("a", 1, "ann"), hold("a", 2, "bob")])
      expect(yield* seen("rules", "_exact")).toEqual([["a", null], ["a", 1, "ann"], ["a", 2, null]])
      expect(yield* query("SELECT id, key FROM rules.actor_errors ORDER BY 2")).toEqual([["a", 2], ["a", null]])
    }).pipe(on("rules", true), quiet))

  it.live("fails each query of a type whose copy is incomplete, and no other", () =>
    Effect.gen(function*() {
      yield* complete("gaps")
      yield* query("ALTER TABLE gaps.json_states ADD CHECK (id <> 'b')")
      yield* Effect.all([hold("a", 1, "ann"), hold("b", 1, "bob")])
      const sources = [
        "actor_states WHERE true",
        "actor_states WHERE id = 'b'",
        "actor_states WHERE state->>'last' = 'bob'",
        "actor_rows WHERE collection = 'seats' AND key = '1'",
        "actor_states JOIN gaps.actor_rows USING (type, id) WHERE true"
      ]
      for (const source of sources) {
        const count = (type: string) => query(`SELECT count(*)::int FROM gaps.${source} AND type = '${type}'`)
        expect(reasonOf(yield* Effect.flip(count("Show")))).toMatch("the type Show is incomplete")
        expect(yield* count("Other")).toEqual([[0]])
      }
    }).pipe(on("gaps", true), quiet))

  it.live("is turned on for existing actors, and off again", () =>
    quiet(Effect.gen(function*() {
      yield* on("later", false)(hold("a", 1, "ann"))
      expect(yield* on("later", true)(Effect.andThen(complete("later"), seen("later")))).toEqual(ann)
      yield* on("later", false)(
        Effect.forEach(["json_states", "json_rows", "actor_types"], (name) => until(`TABLE later.${name}`, []))
      )
    })))

  it.live("follows a changed Schema without a step", () =>
    quiet(Effect.gen(function*() {
      yield* on("changed", true)(Effect.andThen(complete("changed"), hold("a", 1, "ann")))
      const next = DurableActor.make("Show", {
        messages: [],
        state: Schema.Struct({ buyer: Schema.String }),
        initial: () => ({ buyer: "" }),
        collections: { seats: DurableActor.map(Schema.Int, Schema.String) },
        renamed: { last: "buyer" },
        removed: ["Hold", "Clear", "Close"],
        sql: true
      }).on(() => ({}))
      const rows = yield* until("SELECT state FROM changed.actor_states", [[{ buyer: "ann" }]]).pipe(
        Effect.andThen(complete("changed")),
        Effect.andThen(seen("changed")),
        Effect.provide(Layer.provideMerge(DurableActors.layer([next], timing), store("changed")))
      )
      expect(rows).toEqual([["a", { buyer: "ann" }], ann[1]])
    })))

  it.live("allows a publication of one type, and repeats a deletion that was refused", () =>
    Effect.gen(function*() {
      yield* complete("feed")
      yield* query("CREATE PUBLICATION shows FOR TABLE feed.json_states WHERE (type = 'Show')")
      yield* Effect.all([hold("a", 1, "bob"), hold("a", 1, "ann")])
      expect(yield* seen("feed")).toEqual(ann)
      yield* query("ALTER PUBLICATION shows SET TABLE feed.json_states (id)")
      yield* ask("a", new Close())
      expect(yield* query("TABLE feed.actor_types")).toEqual([["Show", false]])
      expect(yield* query("SELECT type, id FROM feed.actor_errors")).toEqual([["Show", "a"]])
      yield* Effect.forEach(["DROP PUBLICATION shows", "CALL feed.retry_json()"], query)
      expect(yield* Effect.forEach(["TABLE feed.json_states", "TABLE feed.actor_types"], query)).toEqual([
        [],
        [[
          "Show",
          true
        ]]
      ])
    }).pipe(on("feed", true), quiet))

  const under = (schema: string, type: ReturnType<typeof shelf>) =>
    Effect.provide(Layer.provideMerge(DurableActors.layer([type], { ...timing, maxStepBytes: 16_384 }), store(schema)))

  it.live("reports JSON that is too large, and fails no step for it", () => {
    const Shelf = shelf({ sql: true })
    return Effect.gen(function*() {
      yield* until("TABLE large.actor_types", [["Shelf", true]])
      yield* step(Shelf, "a", ({ books }) => books.set(1, "\n".repeat(8_000)))
      yield* settle(Shelf, "a", "x".repeat(15_000))
      const errors = query("SELECT id, key FROM large.actor_errors WHERE error LIKE '%too large%' ORDER BY 2")
      expect([yield* errors, yield* seen("large", "_exact")]).toEqual([
        [["a", 1], ["a", null]],
        [["a", null], ["a", 1, null]]
      ])
      yield* settle(Shelf, "a", "lyon")
      expect(yield* errors).toEqual([["a", 1]])
    }).pipe(under("large", Shelf), quiet)
  })

  it.live("reports a migration of rows that throws, and follows the corrections of its helper", () =>
    quiet(Effect.gen(function*() {
      const First = shelf({ sql: true })
      const using = (helper: (text: string) => string) => {
        const rows = { books: (text: string) => helper(text) }
        return under(
          "helper",
          shelf({ sql: true, version: 2, migration: { from: First, state: (s: unknown) => s, rows } })
        )
      }
      yield* under("helper", First)(
        step(First, "a", ({ books }) => ["a", "b", "%"].forEach((text, i) => books.set(i, text)))
      )
      yield* using(decodeURI)(
        until("SELECT type, error LIKE '%URI malformed%' FROM helper.actor_errors", [["Shelf", true]])
      )
      for (const text of ["wrong", "right"]) {
        yield* using(() => text)(
          until("SELECT DISTINCT value, is_complete FROM helper.actor_rows, helper.actor_types", [[text, true]])
        )
      }
    })))

  it.live("rebuilds tables that were truncated", () =>
    Effect.gen(function*() {
      yield* Effect.andThen(complete("lost"), hold("a", 1, "ann"))
      yield* Effect.forEach(["TRUNCATE lost.json_states, lost.json_rows", "CALL lost.rebuild_json()"], query)
      expect([yield* seen("lost"), yield* query("TABLE lost.actor_types")]).toEqual([ann, [["Show", true]]])
    }).pipe(on("lost", true), quiet))

  it.live("is not complete until moved rows are stored, and holds no index back", () =>
    quiet(Effect.gen(function*() {
      yield* on("moved", true)(Effect.andThen(complete("moved"), hold("a", 1, "ann")))
      const seats = DurableActor.map(Schema.Int, Schema.String)
      const next = DurableActor.make("Show", {
        messages: [],
        state: Schema.Int,
        initial: () => 0,
        collections: { seats, buyers: seats },
        indexes: { count: (count) => count },
        sql: true,
        version: 2,
        migration: { from: Show, state: () => 1, collections: { buyers: ({ last }) => [[0, last]] } }
      }).on(() => ({}))
      yield* Effect.gen(function*() {
        expect(yield* Effect.retry(Stream.runCount(DurableActors.find(next, "count")), { times: 5 })).toBe(1)
        expect(yield* query("TABLE moved.actor_types")).toEqual([["Show", false]])
        yield* Effect.andThen(Stream.runDrain(DurableActors.migrate(next)), complete("moved"))
        expect(yield* seen("moved")).toEqual([["a", 1], ["a", 0, "ann"], ann[1]])
      }).pipe(Effect.provide(Layer.provideMerge(DurableActors.layer([next], timing), store("moved"))))
    })))

  it.live("shows an imported archive", () =>
    quiet(Effect.gen(function*() {
      yield* on("source", true)(Effect.andThen(complete("source"), hold("a", 1, "ann")))
      const archive = yield* Effect.provide(Stream.runCollect(ActorArchive.exportStream), store("source"))
      yield* Effect.provide(ActorArchive.importStream(Stream.fromIterable(archive)), store("target"))
      expect(yield* on("target", true)(Effect.andThen(complete("target"), seen("target")))).toEqual(ann)
    })))
})
