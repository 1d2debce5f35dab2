/** A bank with an account in each of two databases, and nodes that move money between them. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as SqlClient from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import * as Network from "synod/network/Network"
import type { Participant } from "synod/services/commit/AtomicCommit"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"

/** The databases, each with 100 in its account. */
export const branches = ["east", "west"] as const

export const connect = (
  port: number,
  database: string
): Effect.Effect<SqlClient.SqlClient, SqlError, Scope.Scope> =>
  Layer.build(PgClient.layer({ host: "127.0.0.1", port, database, username: "synod" })).pipe(
    Effect.map((context) => Context.get(context, SqlClient.SqlClient))
  )

export const open = (port: number, database: string) =>
  Effect.gen(function*() {
    const sql = yield* connect(port, database)
    const account = yield* PostgresParticipant.make({
      id: database,
      owner: "a",
      work: (amount: number) => sql`UPDATE account SET total = total + ${amount}`
    }).pipe(Effect.provideService(SqlClient.SqlClient, sql))
    return { sql, account }
  })

/** A node over files, so that it can restart with its data. */
export const node = (directory: string, participants: ReadonlyArray<Participant<never>>) =>
  TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants, retryInterval: 50 }).pipe(
    Layer.provide([Network.layerMemory(), Storage.layerFile({ directory })]),
    Layer.build,
    Effect.map((context) => Context.get(context, TwoPhaseCommit.TwoPhaseCommit))
  )
