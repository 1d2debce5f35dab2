import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Schedule } from "effect"
import * as Net from "node:net"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { rolledBack } from "synod/protocols/durable-actors/Imports"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { address, clientOf, kinds, runScript } from "../../../network/postgresClient.js"
import { requireAbsentStandby } from "../../../postgres/standby.js"
import { quiet } from "../../../services/support.js"
import { batch, carrying, claim, conformance, part, put, read, whole } from "./conformance.js"

const often = Schedule.spaced(10)

const beginRoutine = ["BEGIN", "SET LOCAL synod.in_routine = on"]

const open = (sql: PgClient, schema: string, options: Partial<PostgresActorStore.Options> = {}) =>
  PostgresActorStore.layer({ node: "a", schema, timeout: "1 minute", ...options }).pipe(
    Layer.provide([Layer.succeed(PgClient, sql), Network.layerMemory()]),
    Layer.build,
    Effect.map(Context.get(ActorStore)),
    quiet
  )

const refusal = <A, R>(effect: Effect.Effect<A, { readonly detail: string }, R>) =>
  Effect.map(Effect.flip(effect), ({ detail }) => detail)

const untilWaiting = (admin: PgClient, event: string, count: number) =>
  Effect.repeat(admin`SELECT FROM pg_stat_activity WHERE ${event} IN (wait_event, wait_event_type)`, {
    until: (rows) => rows.length === count,
    schedule: often
  })

/**
 * A proxy that can keep back the last message of each request, as if the client were paused just before it. It never
 * passes on more than `room` bytes of an answer.
 */
const stalling = (target: number) =>
  Effect.gen(function*() {
    const sync = Buffer.from("S\0\0\0\x04")
    const state = { port: 0, isStalled: false, room: Infinity, largest: 0 }
    const proxy = Net.createServer((near) => {
      const far = Net.connect(target, "127.0.0.1")
      let answered = 0
      far.on("error", () => {}).on("close", () => near.destroy()).on("data", (data) => {
        state.largest = Math.max(state.largest, answered += data.length)
        if (answered <= state.room) near.write(data)
      })
      near.on("error", () => {}).on("close", () => far.destroy()).on("data", (data) => {
        answered = 0
        far.write(state.isStalled && sync.equals(data.subarray(-5)) ? data.subarray(0, -5) : data)
      })
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void proxy.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => void proxy.close())
    )
    return Object.assign(state, { port: (proxy.address() as Net.AddressInfo).port })
  })

describe.skipIf(binaries() === undefined)("the store of durable actors in PostgreSQL", { concurrent: false }, () => {
  let server: Server
  const connect = Effect.suspend(() => clientOf("own", server.port))
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  let schemas = 0
  conformance({
    open: (partitions) =>
      Effect.suspend(() => {
        const schema = `it's "$1" $$ \\ ${schemas++}`
        return Effect.forEach(
          kinds,
          (kind) => Effect.flatMap(clientOf(kind, server.port), (sql) => open(sql, schema, { partitions })),
          { concurrency: 2 }
        )
      })
  })

  it.live("records the number of partitions, and shares a schema with a log", () =>
    Effect.gen(function*() {
      const sql = yield* connect
      yield* quiet(Effect.provideService(PostgresLog.migrate({ schema: "both" }), PgClient, sql))
      expect((yield* open(sql, "both", { partitions: 3 })).partitions).toBe(3)
      expect((yield* open(sql, "both")).partitions).toBe(3)
      expect(yield* refusal(open(sql, "both", { partitions: 64 }))).toContain("the store has 3 partitions")
      expect((yield* open(sql, "new")).partitions).toBe(64)
      expect(() => PostgresActorStore.layer({ node: "a", partitions: 0 })).toThrow(RangeError)
      expect(() => PostgresActorStore.layer({ node: "a", shema: "other" })).toThrow(/no option "shema"/)
    }))

  it.live("refuses newer tables, tables of others and missing rights, with the way forward", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      yield* runScript(admin, "CREATE SCHEMA shop; CREATE TABLE shop.events (id int); CREATE ROLE clerk LOGIN")
      expect(yield* refusal(open(admin, "shop"))).toContain("choose another one")
      const clerk = yield* clientOf("own", server.port, { username: "clerk" })
      expect(yield* refusal(open(clerk, "rights"))).toContain("PostgresActorStore.migrate")
      yield* quiet(Effect.provideService(PostgresActorStore.migrate({ schema: "rights" }), PgClient, admin))
      yield* runScript(
        admin,
        "GRANT USAGE ON SCHEMA rights TO clerk; GRANT SELECT ON ALL TABLES IN SCHEMA rights TO clerk"
      )
      expect(yield* refusal(open(clerk, "rights"))).toContain("the user lacks")
      yield* admin.unsafe("GRANT INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA rights TO clerk")
      const store = yield* open(clerk, "rights")
      const owner = "1:\"é\\\u{1f600}\ud800"
      expect((yield* store.coordinate([], [claim(0, 0, owner)])).partitions[0]).toEqual({ owner, epoch: 1 })
      expect(yield* store.commit([batch(0, 1, 1, put("actors", "ann", "1"))])).toEqual(["Committed"])
      yield* admin.unsafe("INSERT INTO rights.store_version VALUES (99)")
      expect(yield* refusal(open(clerk, "rights"))).toContain("have version 99")
    }))

  it.live("claims and copies of JSON wait for a foreign write, and the commits of other hosts do not", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const [a, b] = [yield* open(admin, "fences"), yield* open(admin, "fences")]
      yield* a.prepareJson!
      yield* a.coordinate([], [claim(0, 0), claim(1, 0, "b")])
      const outside = Effect.runFork // a forked fiber would share the transaction
      const waiting = (count: number) =>
        Fiber.join(outside(Effect.timeout(untilWaiting(admin, "Lock", count), "20 seconds")))
      const [commit, claimed, copy] = yield* admin.withTransaction(Effect.gen(function*() {
        yield* admin.unsafe("LOCK fences.jobs IN SHARE MODE")
        const commit = outside(a.commit([carrying(batch(0, 1, 1), part(1, 1, put("jobs", "k", "x")))]))
        yield* waiting(1)
        const opposite = carrying(batch(1, 1, 1), part(0, 1, put("keys", "k", "x")))
        expect(yield* Fiber.join(outside(b.commit([opposite])))).toEqual(["Committed"])
        const claimed = outside(Effect.andThen(b.coordinate([], [claim(1, 1)]), read(b, "jobs", 1, "k")))
        yield* waiting(2)
        const copy = outside(Effect.eventually(admin.unsafe("CALL fences.backfill_json()")))
        return yield* Effect.as(waiting(3), [commit, claimed, copy] as const)
      }))
      expect([yield* Fiber.join(commit), yield* Fiber.join(claimed)]).toEqual([["Committed"], "x"])
      yield* Fiber.join(copy)
    }))

  it.live("the routine for foreign writes follows a rename", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      yield* Effect.scoped(open(admin, "early"))
      yield* admin.unsafe("ALTER SCHEMA early RENAME TO late")
      const store = yield* open(admin, "late")
      yield* store.commit([carrying(batch(0, 0, 1), part(1, 0, put("actors", "k", "x")))])
      expect(yield* read(store, "actors", 1, "k")).toBe("x")
    }))

  it.live("seals a store that has lost a commit with only foreign writes", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const store = yield* open(admin, "forgetful", { partitions: 2 })
      yield* store.coordinate([], [claim(0, 0), claim(1, 0)])
      yield* store.commit([carrying(batch(0, 1, 1), part(1, 1, put("actors", "k", "x")))])
      yield* admin.unsafe("UPDATE forgetful.partitions SET sequence = 0")
      const { partitions } = yield* quiet(store.coordinate([put("members", "a", "1")], []))
      expect(partitions.map(({ owner }) => owner)).toEqual([rolledBack, rolledBack])
    }))

  it.live("a node that is paused in a request holds no lock", () =>
    Effect.gen(function*() {
      const proxy = yield* stalling(server.port)
      const paused = yield* open(yield* clientOf("own", proxy.port), "paused")
      const other = yield* open(yield* connect, "paused")
      yield* paused.coordinate([], [claim(0, 0)])
      proxy.isStalled = true
      yield* Effect.forkChild(paused.commit([batch(0, 1, 1, put("actors", "ann", "1"))]))
      yield* Effect.forkChild(paused.coordinate([put("members", "a", "1")], [claim(1, 0)]))
      yield* Effect.repeat(read(other, "actors", 0, "ann"), { until: (value) => value === "1", schedule: often })
      yield* Effect.repeat(other.coordinate([], []), { until: ({ members }) => members.length === 1, schedule: often })
      const view = yield* other.coordinate([put("members", "a")], [claim(0, 1, "b"), claim(1, 1, "b")])
      expect(view.partitions.slice(0, 2)).toEqual([{ owner: "b", epoch: 2 }, { owner: "b", epoch: 2 }])
    }))

  it.live.each(["read committed", "serializable"])(
    "a commit that has waited for a lock sees what came before it (%s)",
    (level) =>
      Effect.gen(function*() {
        const admin = yield* connect
        const username = level.replace(" ", "_")
        yield* runScript(
          admin,
          `CREATE ROLE ${username} LOGIN SUPERUSER;
          ALTER ROLE ${username} SET default_transaction_isolation = '${level}'`
        )
        const store = yield* open(yield* clientOf("own", server.port, { username }), username)
        yield* store.coordinate([], [claim(0, 0), claim(1, 0)])
        const holder = yield* admin.reserve
        // a claim of the partition 0, and an earlier batch of the partition 1
        yield* Effect.forEach([
          ...beginRoutine,
          `UPDATE ${username}.partitions SET epoch = 2, era = era + 1 WHERE partition = 0`,
          `UPDATE ${username}.partitions SET sequence = 1, era = era + 1 WHERE partition = 1`,
          `INSERT INTO ${username}.outbox VALUES (1, 'sent', '')`
        ], (statement) => holder.executeRaw(statement, []))
        expect(yield* store.commit([batch(0, 1, 1)])).toEqual(["Committed"]) // a check of the epoch does not wait
        const late = yield* Effect.forkChild(
          store.commit([batch(1, 1, 2, put("outbox", "sent")), batch(0, 1, 1, put("actors", "ann", "1"))])
        )
        yield* untilWaiting(admin, "Lock", 1)
        yield* holder.executeRaw("COMMIT", [])
        expect(yield* Fiber.join(late)).toEqual(["Committed", "Fenced"])
        expect([yield* read(store, "outbox", 1, "sent"), yield* read(store, "actors", 0, "ann")])
          .toEqual([undefined, undefined])
      })
  )

  it.live("a claim that has waited for a commit succeeds, and one that has waited for a claim does not", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const store = yield* open(admin, "claims", { partitions: 2 })
      const holder = yield* admin.reserve
      for (const statement of beginRoutine) yield* holder.executeRaw(statement, [])
      yield* holder.executeRaw("UPDATE claims.partitions SET era = 1, sequence = 1, epoch = partition", [])
      const late = yield* Effect.forEach([0, 1], (number) => Effect.forkChild(store.coordinate([], [claim(number, 0)])))
      yield* untilWaiting(admin, "Lock", 2)
      yield* holder.executeRaw("COMMIT", [])
      yield* Fiber.joinAll(late)
      expect((yield* store.coordinate([], [])).partitions).toEqual([{ owner: "a", epoch: 1 }, { owner: "", epoch: 1 }])
    }))

  it.live("loses no write of a row that another program changes at the same time", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const store = yield* open(admin, "touched")
      yield* store.commit([batch(0, 0, 1, put("actors", "ann", "1"))])
      const holder = yield* admin.reserve
      yield* holder.executeRaw("BEGIN", [])
      yield* holder.executeRaw("UPDATE touched.actors SET value = value", [])
      const write = store.commit([batch(0, 0, 2, put("actors", "ann", "2"))])
      const late = yield* Effect.forkChild(Effect.retry(write, { times: 1 }))
      yield* untilWaiting(admin, "Lock", 1)
      yield* holder.executeRaw("COMMIT", [])
      expect([yield* Fiber.join(late), yield* read(store, "actors", 0, "ann")]).toEqual([["Committed"], "2"])
    }))

  it.live("reads no whole table after it was empty at a vacuum", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* open(yield* clientOf("own", server.port, { max: 1 }), "churn")
        yield* admin.unsafe("VACUUM ANALYZE churn.outbox")
        yield* store.coordinate([], [claim(0, 0)])
        for (let n = 1; n <= 20; n++) {
          yield* store.commit([batch(0, 1, n, put("outbox", `${n}`, "sent"), put("outbox", `${n - 1}`))])
          yield* Effect.zip(store.scan([whole("outbox", 0)]), read(store, "outbox", 0, "1"))
        }
      }))
      const statistics = admin`SELECT seq_tup_read::int AS rows, n_tup_del::int AS deleted FROM pg_stat_user_tables
        WHERE relid = 'churn.outbox'::regclass`
      yield* Effect.repeat(statistics, { until: ([row]) => row!.deleted === 19, schedule: often })
      expect(yield* statistics).toEqual([{ rows: 0, deleted: 19 }])
    }))

  it.live.each(["get", "scan"])(
    "reads less at a time after a %s has timed out, and more later",
    (call) =>
      Effect.gen(function*() {
        const proxy = yield* stalling(server.port)
        const writer = yield* open(yield* connect, call)
        const store = yield* open(yield* clientOf("own", proxy.port), call, { timeout: "1 second" })
        const keys = Array.from({ length: 90 }, (_, i) => ({
          table: i % 4 === 0 ? "keys" as const : "actors" as const,
          partition: 0,
          key: String(100 + i)
        }))
        const texts = keys.map(({ key }, i) => i % 7 === 0 ? undefined : key)
        yield* writer.commit([
          batch(0, 0, 1, ...keys.map(({ key, table }, i) => put(table, key, texts[i]?.padEnd(50_000))))
        ])
        const ranges = keys.map(({ key, table }) => ({
          ...whole(table, 0),
          after: String(+key - 1),
          before: `${key}~`
        }))
        const values = call === "get"
          ? store.get(keys)
          : Effect.map(store.scan(ranges), (pages) => pages.map(({ rows }) => rows[0]?.[1]))
        const all = Effect.map(values, (found) => found.map((value) => value && new TextDecoder().decode(value).trim()))
        proxy.room = 600_000 // less than the first portion
        expect(yield* refusal(all)).toContain("no answer in time")
        expect(yield* Effect.retry(all, { times: 3 })).toEqual(texts)
        Object.assign(proxy, { room: Infinity, largest: 0 })
        yield* Effect.repeat(Effect.ignore(all), { until: () => proxy.largest > 2_000_000, times: 20 })
        expect(proxy.largest).toBeGreaterThan(2_000_000)
      })
  )

  it.live("a scan visits one row beyond its limit, none beyond its end, and deleted rows once", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const keys = Array.from({ length: 2_000 }, (_, i) => String(1_000 + i))
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* open(yield* clientOf("own", server.port, { max: 1 }), "visits")
        yield* admin.unsafe("ALTER TABLE visits.outbox SET (autovacuum_enabled = off)")
        yield* store.commit([batch(0, 0, 1, ...keys.map((key) => put("outbox", key, "sent")))])
        yield* store.commit([batch(0, 0, 2, ...keys.slice(0, 1_000).map((key) => put("outbox", key)))])
        for (let n = 0; n < 20; n++) {
          yield* store.scan([whole("outbox", 0, 3), { ...whole("outbox", 0), before: "2002" }])
        }
        yield* store.commit([batch(0, 0, 3, put("outbox", "last", "sent"))])
      }))
      const statistics = admin`SELECT n_tup_ins::int AS inserted, idx_tup_read::int AS entries,
        t.idx_tup_fetch::int AS rows FROM pg_stat_user_tables t JOIN pg_stat_user_indexes USING (relid)
        WHERE relid = 'visits.outbox'::regclass`
      yield* Effect.repeat(statistics, { until: ([row]) => row!.inserted === 2_002, schedule: often })
      const [found] = yield* statistics
      expect(found!.rows).toBe(1 + 1_000 + 20 * (1 + 4 + 2)) // the start and each scan also read the marker
      expect(found!.entries).toBeLessThan(10_000)
    }))

  it.live("a reversed scan visits one row beyond its limit or its bytes, also with stale statistics", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const last = (limit: number) => ({ ...whole("actors", 0, limit), isReversed: true })
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* open(yield* clientOf("own", server.port, { max: 1 }), "back")
        yield* admin.unsafe("ALTER TABLE back.actors SET (autovacuum_enabled = off)")
        yield* admin.unsafe("VACUUM ANALYZE back.actors")
        for (let n = 0; n < 10; n++) yield* store.scan([last(3)])
        const writes = Array.from({ length: 50 }, (_, i) => put("actors", String(100 + i), "x".repeat(100_000)))
        yield* store.commit([batch(0, 0, 1, ...writes)])
        for (const [limit, length] of [[3, 3], [Infinity, 11]] as const) {
          const [page] = yield* store.scan([last(limit)])
          expect([page!.rows.length, page!.hasMore]).toEqual([length, true])
        }
        yield* store.commit([batch(0, 0, 2, put("actors", "last", ""))])
      }))
      const statistics = admin`SELECT n_tup_ins::int AS inserted, seq_tup_read::int AS scanned,
        idx_tup_fetch::int AS fetched FROM pg_stat_user_tables WHERE relid = 'back.actors'::regclass`
      yield* Effect.repeat(statistics, { until: ([row]) => row!.inserted === 52, schedule: often })
      const markers = 1 + 10 + 2 // the start and each scan read the marker
      expect(yield* statistics).toEqual([{ inserted: 52, scanned: 0, fetched: markers + 4 + 12 }])
    }))

  it.live("seals a store whose commits the database has lost, and never reports an earlier epoch", () =>
    quiet(Effect.gen(function*() {
      const admin = yield* connect
      const store = yield* open(admin, "lost", { partitions: 3 })
      yield* store.coordinate([], [claim(0, 0), claim(1, 0), claim(2, 0)])
      yield* store.commit([batch(0, 1, 5, put("actors", "ann", "5"))])
      yield* runScript(
        admin,
        `UPDATE lost.partitions SET sequence = 4 WHERE partition = 0;
        UPDATE lost.partitions SET owner = 'b' WHERE partition = 1;
        UPDATE lost.partitions SET epoch = 0, owner = '' WHERE partition = 2`
      )
      expect(yield* store.commit([0, 1, 2].map((partition) => batch(partition, 1, 6, put("actors", "bob", "6")))))
        .toEqual(["Fenced", "Fenced", "Fenced"])
      expect((yield* store.coordinate([], [])).partitions).toEqual(
        [0, 1, 2].map(() => ({ owner: rolledBack, epoch: 2 }))
      )
    })))

  it.live("after a failure, writes no partition before it has found its commits in the others", () =>
    quiet(Effect.gen(function*() {
      const admin = yield* connect
      const store = yield* open(admin, "audit", { partitions: 2 })
      yield* store.coordinate([], [claim(0, 0), claim(1, 0)])
      yield* store.commit([batch(0, 1, 1, put("outbox", "credit", "5"))])
      const credit = store.commit([batch(1, 1, 1, put("actors", "bob", "5"))])
      yield* admin.unsafe("ALTER TABLE audit.actors RENAME TO away")
      yield* Effect.flip(credit)
      yield* runScript(admin, "ALTER TABLE audit.away RENAME TO actors; UPDATE audit.partitions SET sequence = 0")
      expect(yield* credit).toEqual(["Fenced"])
    })))

  it.live("keeps what it has confirmed through a crash of the server, which confirms before it writes", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      yield* runScript(admin, "CREATE ROLE hasty LOGIN SUPERUSER; ALTER ROLE hasty SET synchronous_commit = off")
      const store = yield* open(yield* clientOf("own", server.port, { username: "hasty" }), "crash")
      yield* store.coordinate([], [claim(0, 0)])
      yield* store.commit([batch(0, 1, 1, put("actors", "ann", "1"))])
      server.kill()
      yield* Effect.flip(read(store, "actors", 0, "ann"))
      yield* Effect.retry(Effect.try(server.restart), { times: 20, schedule: often })
      expect(yield* Effect.retry(read(store, "actors", 0, "ann"), often)).toBe("1")
    }))

  it.live("takes nothing from a standby, and reports nothing that a synchronous standby lacks", () =>
    Effect.gen(function*() {
      const admin = yield* connect
      const name = yield* address(server.port)
      const store = yield* open(yield* clientOf("own", name.port), "standby")
      yield* store.coordinate([], [claim(0, 0)])
      const standby = yield* Effect.acquireRelease(
        Effect.promise(() => start({ standbyOf: server })),
        (one) => Effect.sync(one.stop)
      )
      const write = store.commit([batch(0, 1, 1, put("actors", "ann", "1"))])
      const calls = [write, store.coordinate([], []), read(store, "actors", 0, "ann"), store.scan([whole("actors", 0)])]
      name.leadTo(standby.port)
      name.cut()
      for (const call of [store.commit([batch(0, 1, 1)]), ...calls]) {
        yield* Effect.repeat(refusal(call), { until: (detail) => detail.includes("is a standby"), schedule: often })
      }
      name.leadTo(server.port)

      yield* requireAbsentStandby(server.port)
      const first = yield* Effect.forkChild(Effect.flip(write))
      yield* untilWaiting(admin, "SyncRep", 1)
      yield* admin`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`
      yield* Fiber.join(first) // its rows are visible now
      const fibers = yield* Effect.forEach(calls, (call) => Effect.forkChild(call))
      const endings = fibers.map((fiber) => Effect.as(Fiber.await(fiber), "has ended"))
      // the repeated batch waits for the standby with its lock, which no other call needs
      expect(yield* Effect.raceAll([Effect.as(untilWaiting(admin, "SyncRep", 4), "waits"), ...endings])).toBe("waits")
      yield* Effect.andThen(admin`ALTER SYSTEM RESET synchronous_standby_names`, admin`SELECT pg_reload_conf()`)
      expect(yield* Fiber.joinAll(fibers)).toMatchObject([["Committed"], {}, "1", [{ hasMore: false }]])
    }))
})
