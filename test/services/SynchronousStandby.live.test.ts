/** PostgreSQL can show a commit that no synchronous standby has. Nothing that a failover takes back is reported. */
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schedule from "effect/Schedule"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import type { TxId } from "synod/services/commit/AtomicCommit"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import type { Server } from "../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../benchmarks/suites/commit/postgres.js"
import { address, clientOf, kinds } from "../network/postgresClient.js"
import { requireAbsentStandby } from "../postgres/standby.js"
import { sized } from "../scale.js"
import { quiet } from "./support.js"

const often = Schedule.spaced(10)
const entry = [new Uint8Array([1])]
const tx = (sequence: number) => `a:1:${sequence}` as TxId

const open = (sql: PgClient, name: string) =>
  Layer.build(Layer.provide(PostgresLog.layer({ timeout: "1 minute" }), Layer.succeed(PgClient, sql))).pipe(
    Effect.flatMap((context) => Context.get(context, SharedLog).open(name))
  )

const participantOf = (sql: PgClient, id: string) =>
  Effect.provideService(
    PostgresParticipant.make({ id, owner: "a", work: (n: number) => sql`INSERT INTO item VALUES (${id}, ${n})` }),
    SqlClient,
    sql
  )

const waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'"

/** Returns when this number of backends wait for the standby. */
const untilWaiting = (admin: PgClient, count: number) =>
  Effect.repeat(admin.unsafe(`SELECT ${waiting}`), { until: (rows) => rows.length === count, schedule: often })

/** Runs a step until it waits for the standby, and cuts that wait short. Its commit is then visible. */
const cutShort = <A, E>(admin: PgClient, how: "cancel" | "terminate", step: Effect.Effect<A, E>) =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(step)
    yield* untilWaiting(admin, 1)
    const [{ begun }] = yield* admin.unsafe(`SELECT query_start::text AS begun, pg_${how}_backend(pid) ${waiting}`)
    yield* Effect.repeat(admin.unsafe(`SELECT ${waiting} AND query_start = '${begun}'`), {
      until: (rows) => rows.length === 0,
      schedule: often
    })
    return fiber
  })

/** Expects that each step waits for the standby, and does not end before. */
const expectWaiting = (admin: PgClient, count: number, fibers: ReadonlyArray<Fiber.Fiber<unknown, unknown>>) =>
  Effect.raceAll([
    Effect.as(untilWaiting(admin, count), "waits"),
    ...fibers.map((fiber) => Effect.as(Fiber.await(fiber), "has ended"))
  ]).pipe(Effect.map((result) => expect(result).toBe("waits")))

describe.skipIf(binaries() === undefined)("with a synchronous standby", { concurrent: false }, () => {
  let primary: Server
  let standby: Server
  const connect = Effect.suspend(() => clientOf("own", primary.port))
  const requireStandby = (admin: PgClient, name: "*" | "") =>
    Effect.gen(function*() {
      yield* admin.unsafe(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`)
      yield* admin`SELECT pg_reload_conf()`
      yield* Effect.repeat(
        admin`SELECT current_setting('synchronous_standby_names') AS name,
          EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync') AS sync`,
        { until: ([row]) => row.name === name && row.sync === (name === "*"), schedule: often }
      )
      // backends that wait continue at the next answer of the standby
      if (name === "*") yield* admin`SELECT pg_logical_emit_message(true, 'test', '')::text`
    })
  const healthy = Effect.tap(connect, (admin) => requireStandby(admin, "*"))

  beforeAll(async () => {
    primary = await start()
    await Effect.runPromise(Effect.scoped(Effect.flatMap(connect, (sql) => sql`CREATE TABLE item (id text, n int)`)))
    standby = await start({ standbyOf: primary })
  })
  afterAll(() => [standby, primary].forEach((one) => one?.stop()))

  it.live("a log does not start on a shared pool, which would confirm a commit whose wait was cancelled", () =>
    quiet(Effect.gen(function*() {
      yield* healthy
      expect(yield* Effect.flip(open(yield* clientOf("shared", primary.port), "refused"))).toMatchObject({
        _tag: "LogRefused",
        reason: "Configuration",
        detail: expect.stringContaining("synchronous standbys")
      })
    })))

  it.live.each([["terminate", "own"], ["terminate", "shared"], ["cancel", "own"]] as const)(
    "law: a log reports no entry that the standby lacks (%s, %s connections)",
    ([how, kind]) =>
      quiet(Effect.gen(function*() {
        const admin = yield* connect
        yield* requireStandby(admin, kind === "shared" ? "" : "*") // a shared pool meets a standby only after its start
        const sql = yield* clientOf(kind, primary.port)
        const [writer, reader] = [yield* open(sql, how + kind), yield* open(sql, how + kind)]
        yield* requireStandby(admin, "*")
        yield* writer.append(entry)
        yield* writer.snapshot.save({ position: 1, pieces: Stream.fromIterable(entry) })
        yield* reader.read(0, 10)
        yield* requireAbsentStandby(primary.port)
        expect(yield* reader.head).toBe(1) // what the standby has stays readable
        const append = yield* cutShort(admin, how, writer.append(entry))
        expect((yield* Effect.flip(Fiber.join(append)))._tag).toBe("LogOutcomeUnknown")

        const reads = yield* Effect.forEach([writer.head, reader.read(1, 10), reader.snapshot.load], Effect.forkChild)
        yield* expectWaiting(admin, 3, reads)
        yield* requireStandby(admin, "*")
        expect(yield* Fiber.joinAll(reads)).toMatchObject([2, { through: 2 }, { value: { position: 1 } }])
      }))
  )

  const steps = ["prepare", "commit", "abort"] as const
  it.live.each([
    ...sized(kinds.slice(0, 1), kinds).flatMap((kind) => steps.map((step) => [step, "cancel", kind] as const)),
    ["commit", "terminate", "own"] as const,
    ["abort", "terminate", "own"] as const
  ])(
    "law: a participant answers %s only when the standby has it (%s, %s connections)",
    ([step, how, kind]) =>
      quiet(Effect.gen(function*() {
        const admin = yield* healthy
        const id = `${step} ${how} ${kind}`
        const participant = yield* participantOf(yield* clientOf(kind, primary.port), id)
        if (step !== "prepare") yield* participant.prepare(tx(1), 1)
        yield* requireAbsentStandby(primary.port)
        const call = step === "prepare" ? participant.prepare(tx(1), 1) : Effect.retry(participant[step](tx(1)), often)
        const answer = yield* cutShort(admin, how, call)
        yield* expectWaiting(admin, 1, [answer])

        const restarted = yield* participantOf(yield* clientOf(kind, primary.port), id)
        const recovery = yield* Effect.forkChild(Stream.runCollect(restarted.recover))
        yield* expectWaiting(admin, 2, [answer, recovery])
        yield* requireStandby(admin, "*")
        yield* Fiber.join(answer)
        expect([...yield* Fiber.join(recovery)]).toEqual(step === "prepare" ? [tx(1)] : [])
        yield* participant.abort(tx(1))
        expect(yield* admin`SELECT FROM item WHERE id = ${id}`).toHaveLength(step === "commit" ? 1 : 0)
      }))
  )

  // the last test, because it promotes the standby
  it.live("branches that a failover brings back end as they were decided, and no other one is guessed", () =>
    Effect.gen(function*() {
      const admin = yield* healthy
      const way = yield* address(primary.port)
      const participant = yield* participantOf(yield* clientOf("own", way.port), "failover")
      yield* Stream.runDrain(participant.recover)
      for (const n of [1, 2, 3, 4]) yield* participant.prepare(tx(n), n)
      const earlier = yield* participantOf(admin, "failover")
      yield* earlier.prepare(tx(5), 5)

      standby.kill()
      yield* requireStandby(admin, "") // as with an asynchronous standby, these ends are confirmed and then lost
      yield* Effect.all([participant.commit(tx(1)), participant.abort(tx(2)), earlier.commit(tx(5))])
      yield* requireAbsentStandby(primary.port)
      const commit = yield* cutShort(admin, "terminate", Effect.retry(participant.commit(tx(3)), often))
      yield* expectWaiting(admin, 1, [commit])

      primary.pause()
      standby.restart()
      const promoted = yield* clientOf("own", standby.port)
      yield* promoted`SELECT pg_promote()`
      way.leadTo(standby.port)
      way.cut()
      primary.resume()
      yield* Fiber.join(commit)

      const messages: Array<string> = []
      const clock = Clock.Clock.defaultValue()
      const fast = Object.assign(Object.create(clock), {
        sleep: (time: Duration.Duration) => clock.sleep(Duration.divideUnsafe(time, 100))
      })
      yield* participant.attend!(() => Effect.die(new Error("the coordinator may have forgotten a commit"))).pipe(
        Effect.provideService(Clock.Clock, fast),
        Effect.provide(
          Logger.layer([Logger.make(({ message }) => messages.push(String(message)))])
        ),
        Effect.forkScoped
      )
      yield* Effect.repeat(Effect.void, { until: () => messages.length === 3, schedule: often })
      expect(messages.join("\n")).toMatch(/a:1:5, whose outcome this node does not know/)
      expect(yield* promoted`SELECT n FROM item WHERE id = 'failover' ORDER BY n`).toEqual([{ n: 1 }, { n: 3 }])
      expect(yield* promoted`SELECT right(gid, 1) AS n FROM pg_prepared_xacts ORDER BY 1`).toEqual([
        { n: "4" },
        { n: "5" }
      ])
    }).pipe(Effect.provide(Logger.layer([]))))
})
