/**
 * The transaction of a snapshot. All its statements see one moment, and it blocks no writer.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { SqlError } from "effect/sql/SqlError"
import { Runner } from "../../../../../postgres/runner.js"
import type { Session, Sessions } from "../../../../../postgres/sessions.js"
import { waitMillisOf } from "../../../../../postgres/sql.js"
import { idleMillis } from "../snapshots.js"

/** Returns a function that runs one statement at a time. After its first failure, each statement fails in the same way. */
export const repeatableRead = (
  sessions: Sessions,
  timeoutMillis: number
): Effect.Effect<Runner["run"], SqlError, Scope.Scope> =>
  Effect.gen(function*() {
    let held: Session | undefined
    let problem: SqlError | undefined
    let isBusy = false
    let isOver = false
    const lent = (session: Session) => Result.succeed({ ...session, release: () => {} })
    const runner = new Runner((onTaken, isWanted, onRefused) => {
      if (held !== undefined) return onTaken(lent(held))
      sessions(
        (taken) => {
          if (Result.isFailure(taken)) onTaken(taken)
          else if (isOver) taken.success.release()
          else onTaken(lent(held = taken.success))
        },
        isWanted,
        onRefused
      )
    }, timeoutMillis)
    const run: Runner["run"] = (statement, ...values) =>
      Effect.suspend(() => {
        if (problem !== undefined) return Effect.fail(problem)
        isBusy = true
        return Effect.mapBoth(runner.run(statement, ...values), {
          onFailure: (error) => problem = error,
          onSuccess: (rows) => {
            isBusy = false
            return rows
          }
        })
      })
    yield* Effect.addFinalizer(() => {
      isOver = true
      return isBusy || held === undefined
        ? Effect.sync(() => held?.drop())
        : Effect.match(run("ROLLBACK"), { onFailure: held.drop, onSuccess: held.release })
    })
    yield* run("BEGIN ISOLATION LEVEL REPEATABLE READ")
    yield* run(`SET LOCAL lock_timeout = ${waitMillisOf(timeoutMillis)}`)
    // the transaction of a paused node must not hold back the vacuum
    yield* run(`SET LOCAL idle_in_transaction_session_timeout = ${3 * idleMillis}`)
    return run
  })
