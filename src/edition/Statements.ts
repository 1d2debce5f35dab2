/** Statements of a `PgClient` whose use of the pool is limited. Those in a transaction use its connection, and have no limit. */
import * as PgClients from "@effect/sql-pg/PgClient"
import { TransactionConnection } from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import * as Statement from "@effect/sql/Statement"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"

export type Limit = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** A stream has no limit either, because its reader may run a statement for each row. */
export const limitedStatements = (client: PgClients.PgClient, limit: Limit): Effect.Effect<Statement.Constructor> => {
  const { spanAttributes, transformJson, transformQueryNames, transformResultNames } = client.config
  // an interruption would lose the connection that the pool gives later
  const reserve = Effect.uninterruptible(client.reserve)
  const borrow = <A, E>(use: (connection: Connection) => Effect.Effect<A, E>) =>
    limit(Effect.scoped(Effect.flatMap(reserve, use)))
  const pooled: Connection = {
    execute: (...args) => borrow((connection) => connection.execute(...args)),
    executeRaw: (...args) => borrow((connection) => connection.executeRaw(...args)),
    executeValues: (...args) => borrow((connection) => connection.executeValues(...args)),
    executeUnprepared: (...args) => borrow((connection) => connection.executeUnprepared(...args)),
    executeStream: (...args) =>
      Stream.unwrapScoped(Effect.map(reserve, (connection) => connection.executeStream(...args)))
  }
  const acquirer = Effect.map(
    Effect.serviceOption(TransactionConnection),
    Option.match({ onNone: () => pooled, onSome: ([connection]) => connection })
  )
  return Effect.succeed(Statement.make(
    acquirer,
    PgClients.makeCompiler(transformQueryNames, transformJson),
    Object.entries({ "db.system.name": "postgresql", ...spanAttributes }),
    transformResultNames && Statement.defaultTransforms(transformResultNames, transformJson).array
  ))
}
