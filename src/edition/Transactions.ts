/** Runs the statements of an application in a transaction that Synod has begun, and will end. */
import * as SqlClient from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import type { SqlError } from "@effect/sql/SqlError"
import * as Statement from "@effect/sql/Statement"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Waits from "./Waits.js"

/** Decides whether a statement is executed, and with which text. */
export type Guard = <A>(
  text: string,
  execute: (text: string) => Effect.Effect<A, SqlError>
) => Effect.Effect<A, SqlError>

export interface Transaction {
  readonly client: SqlClient.SqlClient
  readonly connection: Connection
  readonly guard: Guard
  /** A query that tells the database of a client, and its answer on `connection`. */
  readonly database: readonly [query: string, answer: string]
  /** Makes `guard` refuse all further statements. */
  readonly refuse: (reason: string, cause?: SqlError) => void
  /** Waits for the end of the transaction, and returns whether it has committed. */
  readonly outcome: Effect.Effect<boolean>
}

export const wrap = (inner: Connection, guard: Guard): Connection => ({
  execute: (text, ...rest) => guard(text, (sent) => inner.execute(sent, ...rest)),
  executeRaw: (text, ...rest) => guard(text, (sent) => inner.executeRaw(sent, ...rest)),
  executeValues: (text, ...rest) => guard(text, (sent) => inner.executeValues(sent, ...rest)),
  executeUnprepared: (text, ...rest) => guard(text, (sent) => inner.executeUnprepared(sent, ...rest)),
  executeStream: (text, ...rest) =>
    Stream.unwrap(guard(text, (sent) => Effect.succeed(inner.executeStream(sent, ...rest))))
})

/**
 * A connection whose interrupted statements are ended by `cancel`. The client would cancel them through its pool, which
 * may be full of work that waits for them. Its request could also arrive late, and hit another transaction.
 */
export const cancellable = (connection: Connection, cancel: Effect.Effect<void>): Connection => ({
  ...wrap(
    connection,
    (text, execute) =>
      Waits.cancellable((resume) => {
        // a child fiber would copy the FiberRefs of the work, and merge them back
        const fiber = Effect.runFork(execute(text))
        fiber.addObserver(resume)
        return Effect.suspend(() => Waits.shielded(Effect.raceFirst(Effect.asVoid(fiber.await), cancel)))
      })
  ),
  executeStream: (...all) => connection.executeStream(...all)
})

/** Runs work whose statements go through the guard to the connection. */
export const within = <A, E>(transaction: Transaction, work: Effect.Effect<A, E>): Effect.Effect<A, E> => {
  const guarded = wrap(transaction.connection, transaction.guard)
  const checking =
    (outer: Option.Option<Statement.Statement.Transformer>): Statement.Statement.Transformer =>
    (statement, sql, ...rest) =>
      Effect.zipRight(
        checkClient(transaction, guarded, statement, sql),
        Option.isSome(outer) ? outer.value(statement, sql, ...rest) : Effect.succeed(statement)
      )
  return work.pipe(
    Effect.provideService(SqlClient.TransactionConnection, [guarded, 0]),
    Effect.locallyWith(Statement.currentTransformer, (outer) => Option.some(checking(outer)))
  )
}

/** In a transaction, `@effect/sql` sends the statements of every client to its connection. */
const checkClient = (
  { client, database: [query, reached], refuse }: Transaction,
  guarded: Connection,
  statement: Statement.Statement<unknown>,
  sql: Statement.Constructor
): Effect.Effect<void> => {
  const source = sourceOf(statement)
  if (source === sourceOf(client.unsafe("")) || databases.get(source) === reached) return Effect.void
  return Effect.gen(function*() {
    const current = yield* Effect.serviceOption(SqlClient.TransactionConnection)
    if (Option.getOrUndefined(current)?.[0] !== guarded) return
    const found = yield* sql.unsafe(query).values.pipe(
      Effect.locally(Statement.currentTransformer, Option.none()),
      Effect.locallyWith(FiberRef.currentContext, Context.omit(SqlClient.TransactionConnection)),
      Effect.either
    )
    if (found._tag === "Left") refuse(otherClient, found.left)
    else if (found.right[0]?.[0] === reached) databases.set(source, reached)
    else refuse(otherClient)
  })
}

/** What the statements of one client have in common. `Statement` has no public way to tell its client. */
const sourceOf = (statement: object): object =>
  "acquirer" in statement && statement.acquirer instanceof Object ? statement.acquirer : Statement

/** The databases that the other clients have reached. */
const databases = new WeakMap<object, string>()

const otherClient = "the work used a client of another database, whose statements would run in the database of the " +
  "participant. Give that database a participant of its own"
