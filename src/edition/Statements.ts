/** Statements of a `PgClient` whose use of the pool is limited. Those in a transaction use its connection, and have no limit. */
import * as PgClients from "@effect/sql-pg/PgClient"
import { TransactionConnection } from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import * as Statement from "@effect/sql/Statement"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"

export type Limit = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** `limit` surrounds a statement, and `permit` precedes a stream. `methods` are those that only one edition has. */
export const limitedParts = (
  client: PgClients.PgClient,
  limit: Limit,
  permit: Effect.Effect<void, never, Scope.Scope>
) => {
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
      Stream.unwrapScoped(
        Effect.map(Effect.zipRight(permit, reserve), (connection) => connection.executeStream(...args))
      )
  }
  const acquirer = Effect.map(
    Effect.serviceOption(TransactionConnection),
    Option.match({ onNone: () => pooled, onSome: ([connection]) => connection })
  )
  const compiler = PgClients.makeCompiler(transformQueryNames, transformJson)
  const attributes = Object.entries({ "db.system.name": "postgresql", ...spanAttributes })
  const transformRows = transformResultNames && Statement.defaultTransforms(transformResultNames, transformJson).array
  // Effect's client keeps the names of its queries if it has no transform for results
  const plainCompiler = transformRows === undefined ? compiler : compiler.withoutTransform
  return Effect.succeed({
    statements: Statement.make(acquirer, compiler, attributes, transformRows),
    withoutTransforms: Statement.make(acquirer, plainCompiler, attributes, undefined),
    methods: {}
  })
}
