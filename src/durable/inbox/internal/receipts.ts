/**
 * Changes the tables of the application once, although the work that does it runs at least once. The change commits together
 * with a receipt, whose key is the same in each attempt.
 *
 * A receipt is deleted when its work has ended. So an attempt that has inserted a new one asks the store whether its work is still
 * open. If it is, no receipt of that work has been deleted, however long this attempt was paused.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { createHash } from "node:crypto"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { codeOf, isSqlState, reasonOf } from "../../../postgres/sql.js"
import * as Durations from "../../../time/Durations.js"
import { InReceipt } from "../../actors/internal/calls/Inbox.js"
import { briefOf } from "../../actors/internal/errors.js"
import { inTime } from "../../actors/internal/operations/overview.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { answered } from "./polls.js"
import type { Isolation, ReceiptTable } from "./ReceiptTable.js"
import { endedAmong, type Running, type Work } from "./work.js"

/** A lost connection, a server that restarts or lacks resources, a conflict, a timeout, or a former primary. */
const transientStates = /^(08|40|53|55P03|57014|57P|25P03|25006)/

export const isTransient = (error: unknown): boolean => {
  const code = codeOf(error)
  return !isSqlState(code) || transientStates.test(code)
}

const errorsIn = (cause: Cause.Cause<unknown>) => [...errorsOf(cause), ...defectsOf(cause)]

/** A deadlock or a serialization failure, after which PostgreSQL asks for the whole transaction again. */
const isConflict = (error: unknown): boolean => /^40(001|P01)$/.test(codeOf(error) ?? "")

/** PostgreSQL takes an isolation level only before the first query of a transaction. */
const isLateIsolation = (error: unknown): boolean =>
  codeOf(error) === "25001" && reasonOf(error).includes("ISOLATION LEVEL")

const lateIsolation = "a change cannot set its isolation level, because its transaction has already begun. " +
  "Pass the level as in SqlInbox.once(name, change, { isolation: \"serializable\" }), and call that outside of other transactions"

const firstRetryMillis = 50
const maxRetryMillis = 5_000
const firstIdleMillis = 30_000

/** A reason to repeat that leaves a surrounding transaction intact. */
class NotYet extends Error {}

const ofStore = <A>(read: Effect.Effect<A, unknown>) =>
  Effect.mapError(inTime(read), (error) => new NotYet(briefOf(error)))

/** Fails the transaction, and carries what the caller gets once that has rolled back. */
class Rollback<E> {
  constructor(readonly cause: Cause.Cause<E>) {}
}

const ended = new Rollback(
  Cause.die(
    new Error(
      "its work has ended, is cancelled or has moved to another host, so this attempt may not change the database"
    )
  )
)

const keyOf = (work: Work, { part }: Running, name: string | null): string =>
  createHash("sha256").update(JSON.stringify([work, part, name])).digest("base64url")

/** The body of the transaction. */
const changeWithReceipt = Effect.fnUntraced(function*<E, R>(
  table: ReceiptTable,
  running: Running,
  { idleMillis, isNested, key, work }: {
    readonly key: string
    readonly work: Work
    readonly idleMillis: number
    readonly isNested: boolean
  },
  change: Effect.Effect<string, E, R>
) {
  const inserted = yield* table.insert(key, JSON.stringify(work), idleMillis)
  if (inserted === undefined) {
    const stored = yield* table.read(key)
    if (stored !== undefined) return { key, result: stored, isSkipped: true }
    return yield* Effect.fail(new NotYet("the transaction of another attempt at the same work is still open"))
  }
  // a cancellation that has left the table is handled during this read, so the store must be asked after it
  const isCancelled = Effect.mapError(
    running.isCancelled?.(isNested) ?? Effect.succeed(false),
    (error) => new NotYet(briefOf(error))
  )
  if (yield* isCancelled) return yield* Effect.fail(ended)
  if (!(yield* ofStore(running.isCurrent))) return yield* Effect.fail(ended)
  const result = yield* change.pipe(
    Effect.provideService(InReceipt, true),
    // a change that has failed because its connection is lost must be repeated, whatever it has made of that error
    Effect.catchCause((cause) => Effect.andThen(table.checkConnection, Effect.fail(new Rollback(cause))))
  )
  yield* inserted.complete(result)
  return { key, result, isSkipped: false }
})

/**
 * Runs `change` in a transaction, unless an earlier attempt has committed it. Its `result` is the text that the committed one has
 * returned. A whole activity has no `name`. An outage repeats the transaction, because its caller could not tell whether the COMMIT has arrived.
 */
export const exactlyOnceOn = Effect.fnUntraced(function*<E, R>(
  table: ReceiptTable,
  running: Running,
  name: string | null,
  change: Effect.Effect<string, E, R>,
  isolation?: Isolation
) {
  running.assertOwnPart?.()
  const isNested = yield* table.isInTransaction
  const { env, env: { tasks } } = running
  // a surrounding transaction already has its connection, and its limits are left to the application
  const share = isNested ? undefined : table.share
  let idleMillis = isNested ? 0 : firstIdleMillis
  for (let millis = firstRetryMillis;; millis = Math.min(2 * millis, maxRetryMillis)) {
    let beganAt = Infinity
    const exit = yield* Effect.exit(Effect.gen(function*() {
      const work = yield* ofStore(running.work)
      if (work === undefined) return yield* Effect.fail(ended)
      const body = Effect.suspend(() => {
        beganAt = tasks.now()
        return changeWithReceipt(
          table,
          running,
          { key: keyOf(work, running, name), work, idleMillis, isNested },
          change
        )
      })
      const transaction = table.transaction(body, isolation)
      return yield* share?.withPermit(env, transaction) ?? transaction
    }))
    if (Exit.isSuccess(exit)) return exit.value
    // a COMMIT that has failed may be a defect
    let [error] = errorsIn(exit.cause)
    if (error === undefined) return yield* Effect.interrupt
    if (isLateIsolation(error)) return yield* Effect.die(new Error(lateIsolation, { cause: error }))
    if (error instanceof Rollback) {
      const { cause } = error as Rollback<E>
      if (errorsIn(cause).some(isLateIsolation)) tasks.warn("isolation", lateIsolation)
      error = errorsIn(cause).find(isConflict)
      if (isNested || error === undefined) return yield* Effect.failCause(cause)
    }
    if (!(error instanceof NotYet) && (isNested || !isTransient(error))) return yield* Effect.die(error)
    tasks.warn("receipt", `a transaction with a receipt is repeated: ${reasonOf(error)}`)
    // a change that is slow by nature gets through the next time
    if (!isNested) idleMillis = Math.max(idleMillis, Math.ceil(2 * (tasks.now() - beganAt)))
    yield* Durations.sleep(millis)
  }
})

const pageSize = 1_000

/** Deletes the receipts that are due for a review, and whose work has ended. */
export const sweep = Effect.fnUntraced(function*(env: Environment, table: ReceiptTable) {
  while (true) {
    const receipts = yield* answered(table.due(pageSize))
    if (receipts.length === 0) return
    const ended = new Set(yield* endedAmong(env, new Set(receipts.map(([, work]) => work))))
    const page = receipts.map(([key, work]) => ({ key, hasEnded: ended.has(work) }))
    yield* answered(table.review(page))
    if (receipts.length < pageSize) return
  }
})

const sweepMillis = 20_000

export const sweepRegularlyOn = (env: Environment, table: ReceiptTable): Effect.Effect<never> =>
  sweep(env, table).pipe(
    Effect.catchCause((cause) =>
      Effect.sync(() => env.tasks.warn("receipts", `the receipts of the SQL inbox are not deleted: ${briefOf(cause)}`))
    ),
    Effect.andThen(Durations.sleep(sweepMillis)),
    Microtask.forever
  )
