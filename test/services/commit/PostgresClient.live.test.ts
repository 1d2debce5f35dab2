/** The work of a participant may use all that Effect's client offers. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Schedule, Stream } from "effect"
import { SqlClient } from "effect/sql"
import { TestClock } from "effect/testing"
import type { TxId } from "synod/services/commit/AtomicCommit"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import { binaries, type Server, start } from "../../../benchmarks/suites/commit/postgres.js"
import { clientOf, kinds } from "../../network/postgresClient.js"
import { quiet } from "../support.js"

describe.skipIf(binaries() === undefined)("PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  describe.each(kinds)("a participant with %s connections", (kind) => {
    const tx = "a:1:1" as TxId
    const fresh = Effect.gen(function*() {
      const admin = yield* clientOf("own", server.port)
      yield* admin`CREATE TABLE IF NOT EXISTS item (name text)`
      const sql = yield* clientOf(kind, server.port)
      const participant = yield* PostgresParticipant.make({
        id: kind,
        owner: "a",
        work: (work: Effect.Effect<unknown, unknown>) => work
      }).pipe(Effect.provideService(SqlClient.SqlClient, sql), quiet)
      /** Returns the vote, and the number of rows that a commit then leaves. */
      const outcomeOf = (work: Effect.Effect<unknown, unknown>) =>
        Effect.gen(function*() {
          const vote = yield* Effect.catch(participant.prepare(tx, work), ({ reason }) => Effect.succeed(reason))
          yield* participant.commit(tx)
          return `${vote}: ${(yield* admin`DELETE FROM item RETURNING name`).length}`
        })
      return { admin, outcomeOf, participant, sql, write: sql`INSERT INTO item VALUES (${"x"})` }
    })

    it.live("applies all of its work or nothing, in whichever way the work sends it", () =>
      Effect.gen(function*() {
        const { admin, outcomeOf, sql, write } = yield* fresh
        const failing = (body: Effect.Effect<unknown, unknown>) =>
          Effect.ignore(sql.withTransaction(Effect.andThen(body, Effect.fail("no"))))
        const [begun, done] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
        const overlap = [
          failing(Effect.andThen(Deferred.succeed(begun, undefined), Deferred.await(done))),
          Effect.all([Deferred.await(begun), write, Deferred.succeed(done, undefined)])
        ]
        const cases = [
          [Effect.all([sql`SET TRANSACTION ISOLATION LEVEL SERIALIZABLE`, write]), /^Prepared: 1$/],
          [Effect.as(sql`SELECT 1`, "ReadOnly"), /^ReadOnly: 0$/],
          [Effect.as(sql.batch([write, write]), "ReadOnly"), /^Prepared: 2$/],
          [Effect.all([Stream.runDrain(write.stream), write.valuesUnprepared]), /^Prepared: 2$/],
          [Effect.all([sql.withTransaction(write), failing(write), write], { concurrency: 1 }), /^Prepared: 2$/],
          [
            Effect.all([failing(write), sql.withTransaction(failing(write)), sql.withTransaction(write)], {
              concurrency: 3
            }),
            /^Prepared: 1$/
          ],
          [Effect.all(overlap, { concurrency: 2 }), /one after the other: 0$/],
          [Effect.all([write, Effect.ignore(sql`SELECT 1 / 0`)]), /rolled the transaction back.*: 0$/],
          [Effect.all([write, Effect.ignore(sql.queryTextValues("COMMIT"))]), /tried to end it.*: 0$/],
          [Effect.all([write, Effect.ignore(sql.batch([sql`COMMIT`]))]), /tried to end it.*: 0$/],
          [Effect.ignore(admin`INSERT INTO item VALUES ('other')`), /another client.*: 0$/],
          [Effect.ignore(admin.withTransaction(admin.batch([admin`INSERT INTO item VALUES ('')`]))), /another.*: 0$/]
        ] as const
        for (const [work, outcome] of cases) expect(yield* outcomeOf(work)).toMatch(outcome)
      }))

    it.live("runs afterCommit when its branch has committed, and not if it aborts", () =>
      Effect.gen(function*() {
        const { participant, sql, write } = yield* fresh
        const seen: Array<string> = []
        const ran = Deferred.makeUnsafe<void>()
        const work = (name: string) => {
          const note = Effect.map(Effect.orDie(sql`DELETE FROM item RETURNING name`), ({ length }) => {
            seen.push(`${name} ${length}`)
            Deferred.doneUnsafe(ran, Effect.void)
          })
          return sql.withTransaction(Effect.andThen(write, sql.afterCommit(note)))
        }
        yield* participant.prepare(tx, work("aborted"))
        yield* participant.abort(tx)
        yield* participant.prepare(tx, work("committed"))
        expect(seen).toEqual([])
        yield* participant.commit(tx)
        yield* Deferred.await(ran)
        expect(seen).toEqual(["committed 1"])
      }))

    it.live.each(
      [
        ["Prepared", "4 seconds", ["callback", "stop"]],
        ["ReadOnly", "4 seconds", ["callback", "stop"]],
        ["Prepared", "6 seconds", ["stop", "callback"]]
      ] as const
    )(
      "waits up to 5 seconds for afterCommit when its node stops: %s, %s",
      ([vote, duration, order]) =>
        Effect.gen(function*() {
          const { outcomeOf, participant, sql } = yield* fresh
          const clock = yield* Layer.build(TestClock.layer())
          const virtual = Effect.provideContext(clock)
          const seen: Array<string> = []
          const note = (event: string) => Effect.sync(() => void seen.push(event))
          const attend = Effect.ensuring(participant.attend!(() => Effect.never), note("stop"))
          const node = yield* Effect.forkChild(virtual(quiet(attend)))
          yield* outcomeOf(Effect.as(sql.afterCommit(virtual(Effect.delay(note("callback"), duration))), vote))
          yield* Effect.forkChild(Fiber.interrupt(node), { startImmediately: true })
          yield* Effect.repeat(virtual(TestClock.adjust(100)), { until: () => seen.length === 2 })
          expect(seen).toEqual(order)
        })
    )

    it.live("cancels work that is interrupted while it waits for a lock", () =>
      Effect.gen(function*() {
        const { admin, outcomeOf, participant, sql, write } = yield* fresh
        const waiting = (count: number) =>
          Effect.repeat(admin`SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock'`, {
            until: (rows) => rows.length === count,
            schedule: Schedule.spaced(10)
          })
        const next = "a:1:2" as TxId
        yield* participant.prepare(tx, sql`LOCK TABLE item`)
        const blocked = yield* Effect.forkChild(participant.prepare(next, write))
        yield* waiting(1)
        yield* Fiber.interrupt(blocked)
        yield* waiting(0)
        yield* Effect.forEach([next, tx], participant.abort)
        expect(yield* outcomeOf(write)).toBe("Prepared: 1")
      }))
  })
})
