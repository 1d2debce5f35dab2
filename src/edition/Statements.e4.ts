/** In Effect 4 each client has a key of its own for its transaction, which a second client can be given. */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as SqlClient from "effect/sql/SqlClient"
import * as Statement from "effect/sql/Statement"

export type Limit = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** Only a stream uses the `acquirer`. It has no limit, because its reader may run a statement for each row. */
export const limitedStatements = (client: PgClients.PgClient, limit: Limit): Effect.Effect<Statement.Constructor> => {
  const { spanAttributes, transformJson, transformQueryNames, transformResultNames } = client.config
  const statements = SqlClient.make({
    acquirer: client.reserve,
    borrower: (use) => limit(Effect.scoped(Effect.flatMap(client.reserve, use))),
    compiler: PgClients.makeCompiler(transformQueryNames, transformJson),
    driver: client.driver,
    spanAttributes: Object.entries({ "db.system.name": "postgresql", ...spanAttributes }),
    transactionService: client.transactionService,
    transformRows: transformResultNames && Statement.defaultTransforms(transformResultNames, transformJson).array
  })
  return Effect.provide(statements, Reactivity.layer)
}
