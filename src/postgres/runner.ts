/**
 * Runs statements in PostgreSQL, each as a transaction of its own and within a timeout.
 *
 * A connection that leads to a standby is dropped, because the address may lead to the primary by now. A write shows
 * this by its error. A read must have the column `standby`, and at least one row.
 *
 * @internal
 */
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import { createHash } from "node:crypto"
import * as Callers from "../edition/Callers.js"
import { sqlError } from "../edition/Postgres.js"
import * as Sides from "../edition/Sides.js"
import type { Done, Query, Rows, Sessions } from "./sessions.js"
import { together } from "./sessions.js"
import { codeOf, readCommitted, readOnly, reasonOf } from "./sql.js"

/** The statements of an array are one transaction, in which each sees what was committed before it began. */
export type Statement = Query | string | ReadonlyArray<string>

/**
 * A statement that each connection prepares once, because planning it takes the server two to four times as long as
 * executing it. Its name depends on its text, so that no other program can mean another statement by it.
 */
export const prepared = (text: string): Query => ({
  name: `synod_${createHash("sha256").update(text).digest("hex").slice(0, 16)}`,
  text
})

const noAnswer = "no answer in time"

const mostAttempts = 20
const longestTimer = 2 ** 31 - 1

/** The server undid the transaction because of another one. */
const isConflict = (error: SqlError): boolean => ["40001", "40P01"].includes(codeOf(error) ?? "")

/** The prepared statement is not there, or is there already. The server has not executed it. */
const isForgotten = (error: SqlError): boolean => ["26000", "42P05"].includes(codeOf(error) ?? "")

/** The connection broke while nobody used it, so the client has not sent the statement. */
const isUnsent = (error: SqlError): boolean => reasonOf(error).includes("is not queryable")

/** An answer of a standby counts as the error that a write has there. */
const fromPrimary = (rows: Rows): Either.Either<Rows, SqlError> => {
  if (rows[0]?.["standby"] !== true) return Either.right(rows)
  const cause = Object.assign(new Error("the server is a standby"), { code: readOnly })
  return Either.left(sqlError("Failed to execute statement", cause))
}

export class Runner {
  /** Whether a proxy gives each transaction another connection to the server, where nothing is prepared. */
  private isForgetful = false
  /**
   * Whether the default isolation level is above READ COMMITTED. A statement that has waited for a row fails there, and
   * may do so each time.
   */
  private isStrict = false

  constructor(private readonly sessions: Sessions, private readonly timeoutMillis: number) {}

  /**
   * Runs a statement, and repeats it if the server has not executed it. Calls back once. A connection that does not
   * answer in time is dropped, and the error has no SQLSTATE.
   */
  attempt(statement: Statement, values: ReadonlyArray<unknown>, onDone: Done<Rows>): void {
    let isWanted = true
    let drop: (() => void) | undefined
    let refusal: Error | undefined
    const done: Done<Rows> = (result) => {
      if (!isWanted) return
      isWanted = false
      clearTimeout(timer)
      onDone(result)
    }
    const timer = setTimeout(() => {
      drop?.()
      const reason = drop !== undefined
        ? noAnswer
        : `${noAnswer}: no connection is ready${refusal ? ` (${refusal.message})` : ""}`
      done(Either.left(sqlError(reason)))
    }, Math.min(this.timeoutMillis, longestTimer))
    const send = (left: number): void =>
      this.sessions((taken) => {
        if (Either.isLeft(taken)) return done(Either.left(Sides.left(taken)))
        const session = Sides.right(taken)
        if (!isWanted) return session.release()
        drop = session.drop
        session.query(...this.queryOf(statement, values), (answer) => {
          const result = Either.flatMap(answer, fromPrimary)
          if (Either.isLeft(result) && codeOf(Sides.left(result)) === readOnly) session.drop()
          else session.release()
          if (Either.isLeft(result) && this.isRepeatable(Sides.left(result)) && left > 0 && isWanted) send(left - 1)
          else done(result)
        })
      }, () =>
        isWanted, (cause) =>
        refusal = cause)
    send(mostAttempts)
  }

  /** An interrupted caller does not wait for the statement. */
  readonly run = (statement: Statement, ...values: ReadonlyArray<unknown>): Effect.Effect<Rows, SqlError> =>
    Callers.callback((resume) => this.attempt(statement, values, (result) => resume(Sides.toEffect(result))))

  private queryOf(statement: Statement, values: ReadonlyArray<unknown>): [Query, ReadonlyArray<unknown>] {
    if (typeof statement !== "string" && !("text" in statement)) return [together(readCommitted(statement, values)), []]
    const query = typeof statement === "string" ? { text: statement } : statement
    // a procedure sets its own level, and cannot commit as one of several statements
    if (this.isStrict && !query.text.startsWith("CALL ")) return this.queryOf([query.text], values)
    return [this.isForgetful ? { text: query.text } : query, values]
  }

  private isRepeatable(error: SqlError): boolean {
    this.isForgetful ||= isForgotten(error)
    this.isStrict ||= codeOf(error) === "40001"
    return isForgotten(error) || isConflict(error) || isUnsent(error)
  }
}
