/** A transaction belongs to one client, and only its `withTransaction` can make the services for one. */
import type { PgConnection } from "@effect/sql-pg/PgConnection"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import { makeWithTransaction, type SqlClient } from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import * as Statement from "effect/sql/Statement"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"

/** Decides whether a statement is executed, and with which text. */
export type Guard = <A>(
  text: string,
  execute: (text: string) => Effect.Effect<A, SqlError>
) => Effect.Effect<A, SqlError>

export interface Transaction {
  readonly client: SqlClient
  readonly connection: Connection
  readonly guard: Guard
  /** Makes `guard` refuse all further statements. */
  readonly refuse: (reason: string) => void
  /** Waits for the end of the transaction, and returns whether it has committed. */
  readonly outcome: Effect.Effect<boolean>
}

/** Without `executeBatch`, the statements of a batch pass the guard one by one. */
export const wrap = (inner: Connection, guard: Guard): Connection => {
  // a `PgClient` expects this field, and sends `queryTextValues` to it
  const { connection } = inner as { readonly connection?: PgConnection }
  const queryTextValues: PgConnection["queryTextValues"] = (text, ...rest) =>
    guard(text, (sent) => connection!.queryTextValues(sent, ...rest))
  return {
    ...connection && { connection: Object.create(connection, { queryTextValues: { value: queryTextValues } }) },
    execute: (text, ...rest) => guard(text, (sent) => inner.execute(sent, ...rest)),
    executeRaw: (text, ...rest) => guard(text, (sent) => inner.executeRaw(sent, ...rest)),
    executeValues: (text, ...rest) => guard(text, (sent) => inner.executeValues(sent, ...rest)),
    executeValuesUnprepared: (text, ...rest) => guard(text, (sent) => inner.executeValuesUnprepared(sent, ...rest)),
    executeUnprepared: (text, ...rest) => guard(text, (sent) => inner.executeUnprepared(sent, ...rest)),
    executeStream: (text, ...rest) =>
      Stream.unwrap(guard(text, (sent) => Effect.succeed(inner.executeStream(sent, ...rest))))
  }
}

/**
 * The services that inner transactions need, among them a semaphore with a private key. They come from a transaction of
 * the client that sends nothing.
 */
const nestingOf = ({ client, connection }: Transaction): Effect.Effect<Context.Context<never>> =>
  client.withTransaction(Effect.context<never>()).pipe(
    // -1 is the depth before the outermost transaction
    Effect.provideService(client.transactionService, [wrap(connection, () => Effect.succeed([] as never)), -1]),
    Effect.withTracerEnabled(false),
    Effect.orDie
  )

/** The services of a transaction that stays open until its outcome is known, so that `afterCommit` waits for it. */
const servicesOf = ({ client, connection, guard, outcome }: Transaction): Effect.Effect<Context.Context<never>> =>
  Effect.suspend(() => {
    const services = Deferred.makeUnsafe<Context.Context<never>>()
    const nothing = () => Effect.void // Synod begins and ends the real transaction
    const withTransaction = makeWithTransaction({
      transactionService: client.transactionService,
      spanAttributes: [],
      acquireConnection: () => Effect.succeed(wrap(connection, guard)),
      begin: nothing,
      commit: nothing,
      rollback: nothing,
      savepoint: nothing,
      rollbackSavepoint: nothing
    })
    const body = Effect.gen(function*() {
      yield* Deferred.succeed(services, yield* Effect.context<never>())
      if (!(yield* outcome)) return yield* Effect.interrupt
    })
    return Effect.andThen(
      // oxlint-disable-next-line house/use-fibers -- it starts at once, and does not inherit the mask of the branch
      Effect.forkDetach(withTransaction(body), { startImmediately: true }),
      Microtask.awaitDeferred(services)
    )
  })

/** Runs work whose statements go through the guard to the connection. */
export const within = <A, E>(transaction: Transaction, work: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.flatMap(Effect.zip(nestingOf(transaction), servicesOf(transaction)), ([nesting, own]) => {
    const isTraced = Context.get(own, References.TracerEnabled)
    const services = Context.add(Context.merge(nesting, own), References.TracerEnabled, isTraced)
    const { client, refuse } = transaction
    const outer = Context.get(services, Statement.CurrentTransformer)
    const checking: Statement.Transformer = (statement, sql, fiber, span) => {
      const isOwn = "transactionService" in sql && sql.transactionService === client.transactionService
      if (isOwn || Context.getOrUndefined(fiber.context, client.transactionService) === undefined) {
        return outer?.(statement, sql, fiber, span) ?? Effect.succeed(statement)
      }
      refuse(otherClient)
      return Effect.succeed(client.unsafe("SELECT"))
    }
    return Effect.provideContext(work, Context.add(services, Statement.CurrentTransformer, checking))
  })

const otherClient = "the work used another client, whose statements would commit outside of the transaction. " +
  "Use the client of the participant, and give another database a participant of its own"
