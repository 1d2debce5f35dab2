import type * as SqlClient from "effect/sql/SqlClient"

/** Returns the service in which the statements of a client look for their connection. */
export const transactionOf = (sql: SqlClient.SqlClient) => sql.transactionService
