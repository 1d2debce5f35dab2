/**
 * Receives the notifications of a PostgreSQL channel on a connection of its own. The channels of a node share one.
 *
 * @internal
 */
import type { PgClient } from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { SqlError } from "effect/sql/SqlError"
import * as Microtask from "../fibers/Microtask.js"
import { toSqlError } from "./client.js"
import { ownClients } from "./driver.js"
import { type Link, openLink } from "./Link.js"
import type { Pool } from "./Pool.js"
import type { Runner } from "./runner.js"
import { type Driver, isRefusedLogin } from "./sessions.js"
import { identifier } from "./sql.js"

/**
 * Calls `hear` with each payload. Fails if it cannot begin to listen, and succeeds when the connection is lost. It has no
 * deadline, so the caller sends notifications to itself, and interrupts it if they do not arrive.
 */
export type Listen = (channel: string, hear: (payload: string) => void) => Effect.Effect<void, SqlError>

/** $1 channel, $2 payload. A notification may be lost, so it does not wait for the disk, on which writes wait too. */
export const notification = "SELECT pg_notify($1, $2) FROM set_config('synchronous_commit', 'off', true)"

/** With a `prober`, it subscribes only after a notification of that runner has arrived. */
export const listenerOf =
  (client: PgClient, driver: Driver | undefined, prober?: Runner): Listen => (channel, hear) => {
    const substitute = withClientSettings(client, channel, hear)
    if (driver === undefined) return Effect.catchDefect(substitute, failed)
    const subscribe = (line: Line) =>
      Effect.gen(function*() {
        if (prober !== undefined) yield* probe(line, prober, `${channel} probe`)
        yield* hearing(line.link, channel, hear)
        yield* line.run(`LISTEN ${identifier(channel)}`)
        return yield* Effect.never
      }).pipe(Effect.raceFirst(Effect.promise(() => line.link.ended)))
    const line = driver.budget === undefined
      ? Effect.map(openLink(driver.login), (link): Line => ({ link, run: (text) => link.run(text) }))
      : sharedLine(driver.budget.listener.pool)
    return Effect.scoped(Effect.flatMap(line, subscribe)).pipe(
      Effect.catchIf((error) => isRefusedLogin(error) && !ownClients.has(client), () => substitute),
      Effect.catchDefect(failed)
    )
  }

/** An Effect that computes a password can only die. */
const failed = (cause: unknown) => Effect.fail(toSqlError(cause))

/** Listens as the client would. `client.listen` would keep a connection of its pool, which may be the only one. */
const withClientSettings = (client: PgClient, ...[channel, hear]: Parameters<Listen>): ReturnType<Listen> =>
  Effect.gen(function*() {
    const { make } = yield* Effect.promise(() => import("@effect/sql-pg/PgConnection"))
    const queue = yield* (yield* make(client.config)).listen(channel)
    // the queue fails when the connection is lost
    yield* Effect.ignore(Microtask.forever(Effect.map(Queue.take(queue), ({ payload }) => hear(payload))))
  }).pipe(
    Effect.scoped,
    Microtask.disconnect // its end waits for the server
  )

/** A connection, as one subscriber sees it. */
interface Line {
  readonly link: Link
  readonly run: (text: string) => Effect.Effect<unknown, SqlError>
}

const hearing = (link: Link, channel: string, hear: (payload: string) => void) =>
  Effect.acquireRelease(Effect.sync(() => link.on(channel, hear)), (stop) => Effect.sync(stop))

/** The number of subscribers of each shared connection. */
const subscribers = new WeakMap<Link, number>()

/**
 * The only connection of a pool, which stays free for statements in between. The last subscriber ends it, because it
 * may have left for lack of notifications.
 */
const sharedLine = (pool: Pool): Effect.Effect<Line, SqlError, Scope.Scope> =>
  Effect.gen(function*() {
    const link = yield* Microtask.callback<Link, SqlError>((resume) =>
      pool.take((taken) => {
        if (Result.isSuccess(taken)) pool.release(taken.success)
        resume(Effect.fromResult(taken))
      })
    )
    const count = (change: number) =>
      Effect.sync(() => {
        subscribers.set(link, (subscribers.get(link) ?? 0) + change)
        if (subscribers.get(link) === 0) link.end()
      })
    yield* Effect.acquireRelease(count(1), () => count(-1))

    const run: Line["run"] = (text) =>
      Microtask.callback((resume) =>
        pool.take((taken) => {
          if (Result.isFailure(taken)) return resume(Effect.fail(taken.failure))
          taken.success.query({ text }, [], (result) => {
            pool.release(taken.success)
            resume(Effect.fromResult(result))
          })
        })
      )
    return { link, run }
  })

/**
 * Waits until a notification reaches the connection while it is idle. That never happens behind a proxy that pools
 * transactions. There a LISTEN stays with a connection of the pool, which no UNLISTEN is sure to reach, and the proxy warns of
 * each notification. So the first LISTEN is for a channel without other traffic.
 */
const probe = (line: Line, prober: Runner, channel: string): Effect.Effect<void, SqlError> =>
  Effect.scoped(Effect.gen(function*() {
    yield* line.run(`LISTEN ${identifier(channel)}`)
    const heard = Promise.withResolvers<unknown>()
    yield* hearing(line.link, channel, heard.resolve)
    yield* prober.run(notification, channel, "")
    yield* Effect.promise(() => heard.promise)
    yield* line.run(`UNLISTEN ${identifier(channel)}`)
  }))
