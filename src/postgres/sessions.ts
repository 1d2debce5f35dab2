/**
 * Connections to the database of an application's client.
 *
 * A `Driver` opens connections of its own with the package `pg`, from the public configuration of a `PgClient`. They
 * never wait for the pool of the application, whose users may wait for us, and they can be ended when the server does
 * not answer. The configuration does not always lead to the same database: that of `PgClient.layerFromPool` lacks a
 * password that a function computes, for example. Then connections are borrowed from the pool of the application.
 *
 * @internal
 */
import type * as PgClient from "@effect/sql-pg/PgClient"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import { SqlError } from "effect/sql/SqlError"
import { Socket } from "node:net"
import type { Duplex } from "node:stream"
import type * as Pg from "pg"
import { clampedMillis, clampedSeconds } from "../fibers/clamping.js"
import * as Microtask from "../fibers/Microtask.js"
import { execute, executeAll, executeAtomically, sqlError } from "./client.js"
import { checked, type Row, type Rows } from "./columns.js"
import { dataSamples } from "./habits.js"
import type { Login } from "./login.js"
import { codeOf } from "./sql.js"

export type Done<A> = (result: Result.Result<A, SqlError>) => void

/** A connection prepares a statement with a name once. */
export interface Query {
  readonly name?: string
  readonly text: string
  /** The statements in the text, if it has several. They are one transaction, and have no parameters. */
  readonly statements?: ReadonlyArray<string>
}

export const together = (statements: ReadonlyArray<string>): Query => ({ text: statements.join(";\n"), statements })

/** A connection that one user has until `release` or `drop`. Only the first of these calls counts. */
export interface Session {
  /** Answers with the rows of the last statement in the text. */
  readonly query: (query: Query, values: ReadonlyArray<unknown>, done: Done<Rows>) => void
  readonly release: () => void
  /** Ends the connection, so that nobody uses it again. */
  readonly drop: () => void
}

/**
 * Takes a connection. `isWanted` says whether the caller still waits for it. `onRefused` tells that the server refuses a
 * new connection, so that the caller waits for one that is in use.
 */
export type Sessions = (onTaken: Done<Session>, isWanted: () => boolean, onRefused?: (cause: Error) => void) => void

/** The connections of a node, by their use. `budget.ts` divides them. */
export interface Budget {
  readonly common: Pooled
  readonly heartbeats: Sessions
  /** For reading the members. A heartbeat may wait for that, but a flood of such reads must not delay it. */
  readonly views: Sessions
  readonly log: Sessions
  readonly listener: Pooled
  /** Admits a backup until the Scope closes. */
  readonly backup: Effect.Effect<Sessions, SqlError, Scope.Scope>
}

/** Opens connections with the address and the login of a `PgClient`. */
export interface Driver {
  readonly pg: Pick<typeof Pg, "Pool">
  readonly login: Login
  readonly config: PgClient.PgPoolConfig
  /** The connections of a node. Its services open no others. */
  readonly budget?: Budget
}

/** The options of `pg`, and a function that closes all sockets that were opened with them. */
const optionsOf = (login: Login) => {
  const sockets = new Set<Duplex>()
  const options: Login = {
    ...login,
    stream: () => {
      const socket = login.stream?.() ?? new Socket()
      sockets.add(socket)
      return socket.once("close", () => sockets.delete(socket))
    }
  }
  // the server may not answer the farewell, so the sockets do not wait for it
  return { options, close: () => void setImmediate(() => sockets.forEach((socket) => socket.destroy())) }
}

const ignore = (): void => {}

/** Uses a new connection outside of any pool. `lost` resolves when the connection breaks. */
export const withClient = <A>(
  { login }: Driver,
  use: (client: Pg.Client, lost: Promise<unknown>) => Promise<A>
): Effect.Effect<A, SqlError> =>
  Effect.suspend(() => {
    const { close, options } = optionsOf(login)
    let client: Pg.Client | undefined
    return Effect.tryPromise({
      try: async () => {
        const opened = client = new login.Client(options)
        const lost = new Promise((resolve) => opened.on("error", resolve))
        await opened.connect()
        return use(opened, lost)
      },
      catch: (cause) => sqlError("Failed to use a connection", cause)
    }).pipe(Effect.ensuring(Effect.sync(() => {
      client?.removeAllListeners("notification").end(ignore)
      close()
    })))
  })

/** The message of an error before a statement was sent. */
export const notAcquired = "Failed to acquire connection"

export const tooManyConnections = "53300"

/** The server refuses a new connection, but the application may have one that works. */
export const isRefusedLogin = (error: unknown): boolean =>
  codeOf(error) === tooManyConnections || codeOf(error)?.startsWith("28") === true

/** How long a caller waits for a connection that is in use, if the server allows no further one. */
const crowdedMillis = 20

type Limits = Pick<Pg.PoolConfig, "allowExitOnIdle" | "idleTimeoutMillis" | "max">

/** A pool of our own, which opens connections on demand. */
export const poolOf = (
  { config, login, pg }: Driver,
  limits: Limits = {}
): { readonly pool: Pg.Pool; readonly close: () => void } => {
  const { close, options } = optionsOf(login)
  const pool = new pg.Pool({
    ...options,
    max: config.maxConnections,
    idleTimeoutMillis: config.idleTimeout ? clampedMillis(config.idleTimeout) : undefined,
    maxLifetimeSeconds: config.connectionTTL ? clampedSeconds(config.connectionTTL) : undefined,
    ...limits
  })
  // the statement that uses a broken connection has the error too
  pool.on("error", ignore).on("connect", (client) => client.on("error", ignore))
  return {
    pool,
    close: () => {
      pool.end(ignore)
      close()
    }
  }
}

export interface Pooled {
  readonly pool: Pg.Pool
  readonly sessions: Sessions
  readonly close: () => void
}

/** Ends a connection, and gives its place back to the pool. */
type Drop = (client: Pg.PoolClient) => void

/** The connections of such a pool. It uses `spare` while the server refuses it. */
export const pooled = (
  driver: Driver,
  spare: Sessions | undefined,
  limits: Limits = {},
  drop: Drop = (client) => client.release(true)
): Pooled => {
  const { close, pool } = poolOf(driver, limits)
  const open = new Set<Pg.PoolClient>()
  pool.on("connect", (client) => open.add(client)).on("remove", (client) => open.delete(client))
  const sessions: Sessions = (onTaken, isWanted, onRefused) =>
    pool.connect((cause, client) => {
      if (!cause && client !== undefined) return onTaken(Result.succeed(ownSession(client, drop)))
      if (!isRefusedLogin(cause) || !isWanted()) {
        return onTaken(Result.fail(sqlError(notAcquired, cause)))
      }
      if (cause) onRefused?.(cause)
      if (codeOf(cause) === tooManyConnections && open.size > 0) {
        setTimeout(sessions, crowdedMillis, onTaken, isWanted, onRefused)
      } else if (spare === undefined) {
        onTaken(Result.fail(sqlError(notAcquired, cause)))
      } else {
        spare(onTaken, isWanted, onRefused)
      }
    })
  return { pool, sessions, close }
}

const queryCanceled = "57014"

/**
 * A commit whose wait for a synchronous standby is cancelled succeeds with a warning. Here it fails, with a code that
 * leaves its outcome open.
 */
const ownSession = (client: Pg.PoolClient, drop: Drop): Session => {
  let isOver = false
  let warning: Error | undefined
  const onNotice = (notice: { readonly message: string | undefined; readonly routine: string | undefined }): void => {
    if (notice.routine !== "SyncRepWaitForLSN") return
    warning = Object.assign(new Error(notice.message), { code: queryCanceled })
  }
  client.on("notice", onNotice)
  const end = (isDropped: boolean): void => {
    if (isOver) return
    isOver = true
    client.off("notice", onNotice)
    if (isDropped) drop(client)
    else client.release()
  }
  return {
    query: (query, values, done) =>
      client.query<Row>(
        { ...query, values: [...values] },
        (error: Error | null, result: Pg.QueryResult<Row> | Array<Pg.QueryResult<Row>>) => {
          const cause = error ?? warning
          warning = undefined
          done(
            cause
              ? Result.fail(sqlError("Failed to execute statement", cause))
              : Result.succeed((Array.isArray(result) ? result.at(-1)! : result).rows)
          )
        }
      ),
    release: () => end(false),
    drop: () => end(true)
  }
}

/** `sql.reserve`, whose pool would lose the connection if its taker were interrupted. */
export const reserve = (sql: SqlClient): Effect.Effect<Connection, SqlError, Scope.Scope> =>
  Effect.uninterruptibleMask((restore) =>
    // a Scope that is closed already runs the finalizer at once
    Effect.flatMap(Microtask.forkDetach(sql.reserve), (fiber) => restore(Effect.flatten(Microtask.awaitFiber(fiber))))
  )

/**
 * Ends a borrowed connection, for which `Connection` has no operation. The second statement fails when the client has
 * noticed the end.
 */
export const terminateSelf = (connection: Connection): Effect.Effect<void> =>
  Effect.forEach(
    [
      executeAll(connection, [
        "RESET SESSION AUTHORIZATION",
        "SET ROLE NONE",
        "SELECT pg_terminate_backend(pg_backend_pid())"
      ]),
      execute(connection, "SELECT 1")
    ],
    (request) => Effect.exit<unknown, SqlError, never>(request),
    { discard: true }
  )

/** Runs an effect whose defects count as errors of the client. */
export const callback = <A>(effect: Effect.Effect<A, SqlError>, done: Done<A>): void =>
  void Effect.runCallback(effect, {
    onExit: (exit) => {
      if (Exit.isSuccess(exit)) return done(Result.succeed(exit.value))
      const cause = Cause.squash(exit.cause)
      done(Result.fail(cause instanceof SqlError ? cause : sqlError("The client failed", cause)))
    }
  })

/** Connections of the application's pool. Each is outside of any transaction that the caller has open. */
export const borrowed = (sql: SqlClient): Sessions => (onTaken) => {
  const scope = Effect.runSync(Scope.make())
  const giveBack = Scope.close(scope, Exit.void)
  const taken = Scope.provide(sql.reserve, scope).pipe(
    Effect.mapError(({ cause }) => sqlError(notAcquired, cause)),
    Effect.onError(() => giveBack)
  )
  callback(Effect.map(taken, (connection) => borrowedSession(connection, giveBack)), onTaken)
}

const borrowedSession = (connection: Connection, giveBack: Effect.Effect<void>): Session => {
  let isOver = false
  const end = (effect: Effect.Effect<void>): void => {
    if (!isOver) Effect.runFork(effect)
    isOver = true
  }
  return {
    query: ({ statements, text }, values, done) =>
      callback(
        statements === undefined
          ? execute(connection, text, values)
          : Effect.map(executeAtomically(connection, statements), (all) => all.at(-1) ?? []),
        done
      ),
    release: () => end(giveBack),
    drop: () => end(Effect.andThen(terminateSelf(connection), giveBack))
  }
}

/**
 * Turns each answer that took this long into an error. `statement_timeout` ends a procedure's wait for a synchronous
 * standby with a mere warning, which a borrowed connection does not show.
 */
export const distrustingAfter = (sessions: Sessions, millis: number): Sessions => {
  const late = () => sqlError("Failed to execute statement", new Error("no answer within statement_timeout"))
  const distrusting = (session: Session): Session => ({
    ...session,
    query: (query, values, done) => {
      const sentAt = performance.now()
      session.query(
        query,
        values,
        (result) =>
          done(Result.isSuccess(result) && performance.now() - sentAt >= millis ? Result.fail(late()) : result)
      )
    }
  })
  return (onTaken, ...rest) => sessions((taken) => onTaken(Result.map(taken, distrusting)), ...rest)
}

/**
 * A service with a driver starts whatever parsers the application has. They matter only while the server refuses its
 * own connections, so each connection that it borrows then is checked first.
 */
const borrowedIfFaithful = (sql: SqlClient): Sessions => (onTaken, ...rest) =>
  borrowed(sql)((taken) => {
    if (Result.isFailure(taken)) return onTaken(taken)
    const session = taken.success
    session.query({ text: dataSamples.text }, dataSamples.values, (reply) => {
      const result = Result.flatMap(reply, (rows) => checked(rows, dataSamples.read))
      if (Result.isSuccess(result)) return onTaken(taken)
      session.release()
      onTaken(Result.fail(sqlError(notAcquired, result.failure.cause)))
    })
  }, ...rest)

/** The connections of a service without a `Budget`, until the Scope closes. */
export const sessionsOf = (sql: SqlClient, driver: Driver | undefined): Effect.Effect<Sessions, never, Scope.Scope> =>
  driver === undefined ? Effect.succeed(borrowed(sql)) : Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => pooled(driver, borrowedIfFaithful(sql))),
      ({ close }) => Effect.sync(close)
    ),
    ({ sessions }) => sessions
  )
