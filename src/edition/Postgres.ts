/** What Synod needs of Effect's client for PostgreSQL. In Effect 3 that client uses the package `pg`. */
import type * as PgClients from "@effect/sql-pg/PgClient"
import type { PgClient, PgClientConfig } from "@effect/sql-pg/PgClient"
import type { Connection, Row } from "@effect/sql/SqlConnection"
import { SqlError } from "@effect/sql/SqlError"
import type { Statement } from "@effect/sql/Statement"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type * as Pg from "pg"

type Rows = ReadonlyArray<Row>

export const sqlError = (message: string, cause: unknown = new Error(message)): SqlError =>
  new SqlError({ cause, message })

/** Whether a configuration names its server. A given pool without a host opens its sockets in a way of its own. */
export const hasAddress = (config: PgClientConfig): boolean =>
  !("host" in config) || (config.host ?? config.url ?? config.stream ?? process.env["PGHOST"]) !== undefined

/** The options with which `pg` connects as the client does, apart from TLS. */
export const loginOf = (config: PgClientConfig): Pg.ClientConfig => ({
  connectionString: config.url && Redacted.value(config.url),
  host: config.host,
  port: config.port,
  database: config.database,
  user: config.username,
  password: config.password && Redacted.value(config.password),
  application_name: config.applicationName ?? "@effect/sql-pg",
  connectionTimeoutMillis: Duration.toMillis(config.connectTimeout ?? "5 seconds"),
  ...config.stream && { stream: config.stream }
})

/** The settings of TLS that the client reads. */
export interface TlsReading {
  readonly parameters: ReadonlyArray<string>
  readonly readsOption: boolean
  readonly variables: ReadonlyArray<string>
  /** Whether it goes on without TLS if the server has none. */
  readonly mayFallBack: boolean
}

/** `pg` reads the first of these that says anything: the names of libpq in the URL, `ssl` there, the option, PGSSLMODE. */
export const tlsReadingOf = (config: PgClientConfig, url: Partial<Record<string, string>>): TlsReading => {
  const names = ["sslmode", "sslrootcert", "sslcert", "sslkey"]
  const parameters = names.some((name) => url[name]) ? [...names, "uselibpqcompat"] : ["ssl", "sslnegotiation"]
  const readsOption = ![...names, "ssl"].some((name) => url[name]) && url["sslnegotiation"] !== "direct"
  const readsMode = readsOption && config.ssl === undefined && process.env["PGSSLMODE"] !== "allow"
  return { parameters, readsOption, variables: readsMode ? ["PGSSLMODE"] : [], mayFallBack: false }
}

/** A client for statements and transactions on this pool. The caller has the module, which a participant may lack. */
export const clientOver = (pool: Pg.Pool, module: typeof PgClients): Effect.Effect<PgClient, SqlError, Scope.Scope> =>
  Effect.map(Layer.build(module.layerFromPool({ acquire: Effect.succeed(pool) })), Context.get(module.PgClient))

/** Executes one statement. The server infers the types of its parameters. */
export const execute = (
  connection: Connection,
  text: string,
  values: ReadonlyArray<unknown> = []
): Effect.Effect<Rows, SqlError> => connection.executeUnprepared(text, values, undefined)

/** Returns the rows of a statement as arrays. The server plans it anew, as it does each statement of `pg`. */
export const unpreparedValues = (statement: Statement<object>) => statement.values

/** Sends two or more statements in one request, which ends at the first error. Returns the rows of each. */
export const executeAll = (
  connection: Connection,
  statements: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<Rows>, SqlError> => connection.executeUnprepared(statements.join(";\n"), [], undefined)

/** The same as one transaction, on a connection that has no open one. */
export const executeAtomically: typeof executeAll = (...args) => executeAll(...args)

/** Calls `hear` with each payload of a channel, through the client. */
export const listen = (
  client: PgClient,
  channel: string,
  hear: (payload: string) => void
): Effect.Effect<void, SqlError> =>
  Stream.runForEach(client.listen(channel), (payload) => Effect.sync(() => hear(payload)))
