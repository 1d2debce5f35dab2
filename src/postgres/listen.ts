/**
 * Receives the notifications of a PostgreSQL channel on a connection of its own. The channels of a node share one.
 *
 * Effect's client is only the substitute for a driver. In Effect 3 it has no error handler while its connection opens,
 * so an error at that moment ends the process. It also does not report a lost connection.
 *
 * @internal
 */
import type { PgClient } from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { SqlError } from "effect/sql/SqlError"
import type * as Pg from "pg"
import * as Microtask from "../fibers/Microtask.js"
import { listen, sqlError } from "./client.js"
import { ownClients } from "./driver.js"
import type { Runner } from "./runner.js"
import type { Driver, Pooled } from "./sessions.js"
import { isRefusedLogin, withClient } from "./sessions.js"
import { identifier } from "./sql.js"

/** Calls `hear` with each payload. Fails if it cannot begin to listen, and succeeds when the connection is lost. */
export type Listen = (channel: string, hear: (payload: string) => void) => Effect.Effect<void, SqlError>

/** $1 channel, $2 payload. A notification may be lost, so it does not wait for the disk, on which writes wait too. */
export const notification = "SELECT pg_notify($1, $2) FROM set_config('synchronous_commit', 'off', true)"

/** With a `prober`, it subscribes only after a notification of that runner has arrived. */
export const listenerOf =
  (client: PgClient, driver: Driver | undefined, prober?: Runner): Listen => (channel, hear) => {
    const substitute = Effect.suspend(() => {
      let isWanted = true
      return listen(client, channel, (payload) => isWanted && hear(payload)).pipe(
        Effect.catchDefect((cause) => Effect.fail(sqlError("Failed to listen", cause))),
        Microtask.disconnect, // its end waits for the server
        Effect.ensuring(Effect.sync(() => isWanted = false))
      )
    })
    if (driver === undefined) return substitute
    const subscribe = async (line: Line, lost: Promise<unknown>): Promise<void> => {
      if (prober !== undefined) await Promise.race([probe(line, prober, `${channel} probe`), lost])
      line.on(channel, hear)
      await line.query(`LISTEN ${identifier(channel)}`)
      await lost
    }
    if (driver.budget !== undefined) return withShared(driver.budget.listener, subscribe)
    return withClient(
      driver,
      (connection, lost) =>
        subscribe({ query: (text) => connection.query(text), on: (...all) => onChannel(connection, ...all) }, lost)
    ).pipe(Effect.catchIf((error) => isRefusedLogin(error) && !ownClients.has(client), () => substitute))
  }

/** A connection, as one subscriber sees it. */
interface Line {
  readonly query: (text: string) => Promise<unknown>
  readonly on: (channel: string, hear: (payload: string) => void) => void
}

/** Returns a function that stops the calls. */
const onChannel = (connection: Pg.ClientBase, channel: string, hear: (payload: string) => void): () => void => {
  const listener = (notice: Pg.Notification): void => {
    if (notice.channel === channel) hear(notice.payload ?? "")
  }
  connection.on("notification", listener)
  return () => connection.off("notification", listener)
}

/** The number of subscribers of each shared connection. */
const subscribers = new WeakMap<Pg.PoolClient, number>()

/**
 * Subscribes on the only connection of a pool, which stays free for statements in between. The last subscriber ends it,
 * because it may have left for lack of notifications.
 */
const withShared = (
  { pool }: Pooled,
  use: (line: Line, lost: Promise<unknown>) => Promise<void>
): Effect.Effect<void, SqlError> =>
  Effect.suspend(() => {
    const undo: Array<() => void> = []
    let hasLeft = false
    const join = async (): Promise<void> => {
      const client = await pool.connect()
      client.release()
      if (hasLeft) return
      subscribers.set(client, (subscribers.get(client) ?? 0) + 1)
      undo.push(() => {
        subscribers.set(client, subscribers.get(client)! - 1)
        if (subscribers.get(client) === 0) client.connection.stream.destroy()
      })
      const lost = new Promise<void>((resolve) => {
        client.once("end", resolve)
        undo.push(() => client.off("end", resolve))
      })
      const line: Line = {
        query: async (text) => hasLeft || await pool.query(text),
        on: (...all) => hasLeft || undo.push(onChannel(client, ...all))
      }
      await Promise.race([use(line, lost), lost])
    }
    return Effect.ensuring(
      Effect.tryPromise({ try: join, catch: (cause) => sqlError("Failed to use a connection", cause) }),
      Effect.sync(() => {
        hasLeft = true
        for (const step of undo) step()
      })
    )
  })

/**
 * Waits until a notification reaches the connection while it is idle. That never happens behind a proxy that pools
 * transactions. There a LISTEN stays with a connection of the pool, which no UNLISTEN is sure to reach, and the proxy warns of
 * each notification. So the first LISTEN is for a channel without other traffic.
 */
const probe = async (line: Line, prober: Runner, channel: string): Promise<void> => {
  await line.query(`LISTEN ${identifier(channel)}`)
  await new Promise((resolve, reject) => {
    line.on(channel, resolve)
    prober.attempt(notification, [channel, ""], (sent) => {
      if (Result.isFailure(sent)) reject(sent.failure)
    })
  })
  await line.query(`UNLISTEN ${identifier(channel)}`)
}
