export * from "@effect/sql-pg/PgClient"
export type { PgPoolConfig as PgClientConfig } from "@effect/sql-pg/PgClient"
