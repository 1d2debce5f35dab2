/** Each client has a key of its own for its transaction, which a second client can be given. */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import type * as Scope from "effect/Scope"
import * as SqlClient from "effect/sql/SqlClient"
import * as Statement from "effect/sql/Statement"

export type Limit = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** Only a stream uses the `acquirer`. */
export const limitedParts = (
  client: PgClients.PgClient & SqlClient.SqlClient,
  limit: Limit,
  permit: Effect.Effect<void, never, Scope.Scope>
) => {
  const { spanAttributes, transformJson, transformQueryNames, transformResultNames } = client.config
  const statements = SqlClient.make({
    acquirer: Effect.andThen(permit, client.reserve),
    borrower: (use) => limit(Effect.scoped(Effect.flatMap(client.reserve, use))),
    compiler: PgClients.makeCompiler(transformQueryNames, transformJson),
    driver: client.driver,
    spanAttributes: Object.entries({ "db.system.name": "postgresql", ...spanAttributes }),
    transactionService: client.transactionService,
    transformRows: transformResultNames && Statement.defaultTransforms(transformResultNames, transformJson).array
  })
  const batch: typeof client.batch = (all) => limit(client.batch(all))
  const queryTextValues: typeof client.queryTextValues = (...args) => limit(client.queryTextValues(...args))
  return Effect.map(
    Effect.provide(statements, Reactivity.layer),
    (made) => ({ statements: made, withoutTransforms: made.withoutTransforms(), methods: { batch, queryTextValues } })
  )
}
