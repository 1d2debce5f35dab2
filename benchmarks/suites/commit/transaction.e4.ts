import type * as SqlClient from "effect/sql/SqlClient"

export const transactionOf = (sql: SqlClient.SqlClient) => sql.transactionService
