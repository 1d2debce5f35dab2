import * as PgClient from "@effect/sql-pg/PgClient"
import * as SqlClient from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Net from "node:net"
import { Pool } from "pg"

/**
 * Returns a client whose connections have only the methods of `Connection`. A shared one has a pool that opens its
 * sockets by itself, as the connectors of some hosting services do.
 */
export const clientOf = (
  kind: "own" | "shared",
  port: number,
  { database = "postgres", max = 10, username = "synod" } = {}
) => {
  const stream = () => {
    const socket = new Net.Socket()
    const connect = socket.connect.bind(socket)
    return Object.assign(socket, { connect: () => connect(port, "127.0.0.1") })
  }
  const acquire = Effect.acquireRelease(
    Effect.sync(() => new Pool({ stream, database, user: username, max }).on("error", () => {})),
    (pool) => Effect.sync(() => pool.end(() => {}))
  )
  const layer = kind === "own"
    ? PgClient.layer({ host: "127.0.0.1", port, database, username, maxConnections: max })
    : PgClient.layerFromPool({ acquire })
  return Effect.map(Layer.build(layer), (context) => {
    const sql = Context.get(context, PgClient.PgClient)
    const reserve = Effect.map(sql.reserve, (connection): Connection => ({
      execute: connection.execute.bind(connection),
      executeRaw: connection.executeRaw.bind(connection),
      executeStream: connection.executeStream.bind(connection),
      executeUnprepared: connection.executeUnprepared.bind(connection),
      executeValues: connection.executeValues.bind(connection)
    }))
    return Object.assign(sql, { reserve })
  })
}

/** Commits the transaction of the fiber. `pg` sends the field `text` of a query, and Synod reads the query as a string. */
export const commitUnseen = (_sql: SqlClient.SqlClient) =>
  Effect.flatMap(
    SqlClient.TransactionConnection,
    ([connection]) => connection.executeRaw(Object.assign(Object("SELECT 1"), { text: "COMMIT" }), [])
  )

/** Whether the client of this edition uses the package `pg`, and so its global parsers. */
export const usesPg = true
