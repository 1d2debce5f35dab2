/**
 * Runs the statements of a shared log in PostgreSQL.
 *
 * Each has a connection of its own, outside a transaction that the caller may have open: others must see an append when
 * it is answered. Those that every command needs are prepared once for each connection, because planning them takes the
 * server two to four times as long as executing them.
 *
 * @internal
 */
import type * as SqlClient from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import { SqlError } from "@effect/sql/SqlError"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type { Duplex } from "node:stream"
import type { LogError } from "../SharedLogError.js"
import { LogUnavailable } from "../SharedLogError.js"
import { engine, failure, isConflict, isForgotten, isUnsent } from "./postgresErrors.js"
import type { Prepared } from "./postgresStatements.js"

export type Row = Readonly<Record<string, unknown>>
type Rows = ReadonlyArray<Row>

/** The client below a connection. It can do more than `Connection`. */
interface Client {
  readonly query: (
    query: Prepared,
    values: ReadonlyArray<unknown>,
    onDone: (error: Error | null | undefined, result: { readonly rows: Rows }) => void
  ) => void
  readonly connection?: { readonly stream?: Partial<Duplex> }
}

const clientOf = (connection: Connection): Client | undefined => (connection as { readonly pg?: Client }).pg

/**
 * Ends a connection whose server does not answer. `Connection` has no operation for this, and its pool would use the
 * connection again.
 */
const sever = (connection: Connection): void => void clientOf(connection)?.connection?.stream?.destroy?.()

export const noAnswer = "no answer in time"

/** A connection that is ended at the timeout reports it itself. */
const graceMillis = 100
const mostAttempts = 20

/** How long an unused connection is kept. */
const idleMillis = 10

export interface Pool {
  readonly sql: SqlClient.SqlClient
  readonly timeoutMillis: number
  /**
   * How long a connection is kept for further statements, because taking one from the pool needs as much processor
   * time as a short statement. Others may wait for the pool meanwhile.
   */
  readonly keepMillis: number
}

/** A connection from the pool, which has it again when the Scope closes. */
interface Kept {
  readonly connection: Connection
  readonly scope: Scope.CloseableScope
  readonly since: number
}

type Done = (result: Either.Either<Rows, SqlError>) => void

const giveBack = ({ scope }: Pick<Kept, "scope">): void => void Effect.runFork(Scope.close(scope, Exit.void))

/** Runs a statement, and turns its errors into those of a log. */
export type Run = (statement: Prepared | string, ...parameters: ReadonlyArray<unknown>) => Effect.Effect<Rows, LogError>

class Connections {
  private idle: ReadonlyArray<Kept> = []
  private isSweeping = false
  /** Whether a proxy gives each transaction another connection to the server, where nothing is prepared. */
  private isForgetful = false

  constructor(private readonly pool: Pool) {}

  /** Runs a statement, and repeats it if the server has not executed it because of another one. */
  execute(statement: Prepared | string, values: ReadonlyArray<unknown>, done: Done, left = mostAttempts): void {
    this.take((taken) => {
      if (Either.isLeft(taken)) return done(Either.left(taken.left))
      const kept = taken.right
      const timer = setTimeout(sever, this.pool.timeoutMillis, kept.connection)
      this.send(kept.connection, statement, values, (result) => {
        clearTimeout(timer)
        if (Either.isRight(result)) {
          this.keep(kept)
          return done(result)
        }
        giveBack(kept)
        const error = result.left
        this.isForgetful ||= isForgotten(error)
        const isUndone = isForgotten(error) || isConflict(error) || isUnsent(error)
        if (isUndone && left > 0) this.execute(statement, values, done, left - 1)
        else done(result)
      })
    })
  }

  private take(onTaken: (taken: Either.Either<Kept, SqlError>) => void): void {
    const kept = this.idle.at(-1)
    if (kept !== undefined) {
      this.idle = this.idle.slice(0, -1)
      return onTaken(Either.right(kept))
    }
    const scope = Effect.runSync(Scope.make())
    Effect.runCallback(Scope.extend(this.pool.sql.reserve, scope), {
      onExit: (exit) => {
        if (Exit.isSuccess(exit)) {
          return onTaken(Either.right({ connection: exit.value, scope, since: performance.now() }))
        }
        giveBack({ scope })
        const cause = Cause.squash(exit.cause)
        onTaken(Either.left(cause instanceof SqlError ? cause : new SqlError({ cause })))
      }
    })
  }

  private keep(kept: Kept): void {
    if (performance.now() - kept.since >= this.pool.keepMillis) return giveBack(kept)
    this.idle = [...this.idle, kept]
    if (this.isSweeping) return
    this.isSweeping = true
    setTimeout(() => {
      const { idle } = this
      this.isSweeping = false
      this.idle = []
      idle.forEach(giveBack)
    }, idleMillis)
  }

  private send(
    connection: Connection,
    statement: Prepared | string,
    values: ReadonlyArray<unknown>,
    done: Done
  ): void {
    const client = clientOf(connection)
    if (typeof statement !== "string" && !this.isForgetful && client !== undefined) {
      return client.query(
        Object.create(statement) as Prepared, // the client copies or changes the own properties of this object
        values,
        (cause, result) =>
          done(
            cause
              ? Either.left(new SqlError({ cause, message: "Failed to execute statement" }))
              : Either.right(result.rows)
          )
      )
    }
    const text = typeof statement === "string" ? statement : statement.text
    Effect.runCallback(Effect.either(connection.execute(text, values, undefined)), {
      onExit: (exit) => done(Exit.isSuccess(exit) ? exit.value : Either.left(new SqlError({ cause: exit.cause })))
    })
  }
}

export const runner = (pool: Pool) => {
  const connections = new Connections(pool)

  /** Calls back once, with `undefined` if the answer is late. Returns a function that ends the timeout. */
  const attempt = (
    statement: Prepared | string,
    values: ReadonlyArray<unknown>,
    onDone: (result: Either.Either<Rows, SqlError> | undefined) => void
  ): () => void => {
    let isDone = false
    let timer: NodeJS.Timeout | undefined
    const done: typeof onDone = (result) => {
      if (isDone) return
      isDone = true
      clearTimeout(timer)
      onDone(result)
    }
    connections.execute(statement, values, done)
    if (!isDone) timer = setTimeout(done, pool.timeoutMillis + graceMillis, undefined) // while the server works
    return () => clearTimeout(timer)
  }

  /** An interrupted caller does not wait for the statement. */
  const run: Run = (statement, ...parameters) =>
    Effect.async((resume) =>
      Effect.sync(attempt(statement, parameters, (result) =>
        resume(
          result === undefined ? new LogUnavailable({ engine, detail: noAnswer }) : Either.mapLeft(result, failure)
        )))
    )
  return { attempt, run }
}
