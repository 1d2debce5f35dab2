/**
 * The client of Effect 4 speaks the protocol itself. It sends one statement in each query, gives numbers a type, and
 * drops the warnings of the server. One warning means that a commit is not replicated, so Synod's own connections use `pg`.
 */
import type * as PgClients from "@effect/sql-pg/PgClient"
import type { PgClient, PgClientConfig } from "@effect/sql-pg/PgClient"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as Redacted from "effect/Redacted"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection, Row } from "effect/sql/SqlConnection"
import { SqlError, UnknownError } from "effect/sql/SqlError"
import { connect } from "node:net"
import type { Duplex } from "node:stream"
import type * as Pg from "pg"

type Rows = ReadonlyArray<Row>

export const sqlError = (message: string, cause: unknown = new Error(message)): SqlError =>
  new SqlError({ reason: new UnknownError({ cause, message }) })

/** Whether a configuration names its server. A given pool without a host opens its sockets in a way of its own. */
export const hasAddress = (_config: PgClientConfig): boolean => true

/** The parts of a URL, by the names of libpq. */
const partsOf = (secret: Redacted.Redacted | undefined): Partial<Record<string, string>> => {
  if (secret === undefined) return {}
  const text = Redacted.value(secret)
  // `URL` refuses a user without a host, which is usual with a socket
  const hasHost = URL.canParse(text)
  const { hostname, password, pathname, port, protocol, searchParams, username } = new URL(
    hasHost ? text : text.replace("@/", "@socket/")
  )
  if (!/^postgres(ql)?:$/.test(protocol)) throw new Error("the URL must begin with postgres://")
  const parts = {
    host: !hasHost ? "" : hostname.replace(/^\[(.*)\]$/, "$1"),
    port,
    user: username,
    password,
    dbname: pathname.slice(1)
  }
  return Object.fromEntries([
    ...Object.entries(parts).flatMap(([name, value]) => value === "" ? [] : [[name, decodeURIComponent(value)]]),
    ...searchParams
  ])
}

const ignore = (): void => {}

/** The client takes a stream that connects by itself. `pg` expects the methods of a socket. */
const asSocket = (stream: Duplex): Duplex =>
  Object.assign(stream, {
    ...!("unref" in stream) && { ref: ignore, unref: ignore, setNoDelay: ignore },
    connect: () => process.nextTick(() => stream.emit("connect"))
  })

const escaped = (text: string): string => text.replaceAll(/[\s\\]/g, "\\$&")

/** A field has priority over the URL, unlike in `pg`, and the defaults do not come from the variables of libpq. */
export const loginOf = (config: PgClientConfig): Pg.ClientConfig => {
  const url = partsOf(config.url)
  const { password, path, startupParameters = {} } = config
  const user = config.username ?? url["user"] ?? process.env["USER"] ?? process.env["USERNAME"]
  const open = config.stream ?? (path === undefined ? undefined : () => connect({ path }))
  const settings = Object.entries(startupParameters).map(([name, value]) => `-c ${escaped(`${name}=${value}`)}`)
  const timeout = config.connectTimeout ?? Number(url["connect_timeout"] ?? 5) * 1_000
  return {
    host: config.host ?? url["host"] ?? "localhost",
    port: config.port ?? Number(url["port"] ?? 5432),
    database: config.database ?? url["dbname"] ?? user,
    user,
    password: Effect.isEffect(password)
      ? () => Effect.runPromise(Effect.map(password, Redacted.value))
      : password === undefined
      ? url["password"]
      : Redacted.value(password),
    application_name: config.applicationName ?? startupParameters["application_name"] ?? url["application_name"] ??
      "@effect/sql-pg",
    options: [config.startupOptions ?? url["options"] ?? [], settings].flat().join(" "),
    connectionTimeoutMillis: Math.min(Duration.toMillis(timeout), 2 ** 31 - 1),
    ...open && { stream: () => asSocket(open()) }
  }
}

/** The settings of TLS that the client reads. */
export interface TlsReading {
  readonly parameters: ReadonlyArray<string>
  readonly readsOption: boolean
  readonly variables: ReadonlyArray<string>
  /** Whether it goes on without TLS if the server has none. */
  readonly mayFallBack: boolean
}

/** `pg` reads the first of these that says anything: the names of libpq in the URL, `ssl` there, the option, PGSSLMODE. */
export const tlsReadingOf = ({ ssl }: PgClientConfig, url: Partial<Record<string, string>>): TlsReading => ({
  parameters: ssl === undefined ? ["sslmode"] : [],
  readsOption: true,
  variables: [],
  mayFallBack: ssl === undefined && ["allow", "prefer"].includes(url["sslmode"] ?? "")
})

const request = <A>(send: () => Promise<A>): Effect.Effect<A, SqlError> =>
  Effect.tryPromise({ try: send, catch: (cause) => sqlError("Failed to use a connection", cause) })

/** No application sees this client, so it has only what Synod calls: statements that return rows, and transactions. */
export const clientOver = (
  pool: Pg.Pool,
  module: typeof PgClients
): Effect.Effect<PgClient & SqlClient.SqlClient, SqlError> => {
  const taken = Effect.acquireRelease(
    request(() => pool.connect()),
    (client, exit) => Effect.sync(() => client.release(Exit.hasInterrupts(exit)))
  )
  const acquirer = Effect.map(taken, (client) => {
    const run: Connection["execute"] = (text, values) =>
      request(async () => (await client.query(text, [...values])).rows)
    return { execute: run, executeUnprepared: run } as Connection
  })
  return SqlClient.make({ acquirer, compiler: module.makeCompiler(), driver: "pg", spanAttributes: [] }).pipe(
    Effect.map((client) => {
      const config: PgClientConfig = { host: pool.options.host, port: pool.options.port }
      return Object.assign(client, { config }) as PgClient & SqlClient.SqlClient
    }),
    Effect.provide(Reactivity.layer)
  )
}

/** The client leaves the type of a string to the server. It refuses an array with numbers of several sizes. */
const untyped = (value: unknown): unknown =>
  Array.isArray(value) ? value.map(untyped) : typeof value === "number" ? String(value) : value

/** Executes one statement. The server infers the types of its parameters. */
export const execute = (
  connection: Connection,
  text: string,
  values: ReadonlyArray<unknown> = []
): Effect.Effect<Rows, SqlError> => connection.executeUnprepared(text, values.map(untyped), undefined)

/** Sends two or more statements in one request, which ends at the first error. Returns the rows of each. */
export const executeAll = (
  connection: Connection,
  statements: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<Rows>, SqlError> =>
  connection.executeBatch?.(statements.map((text) => [text, []])) ??
    Effect.forEach(statements, (text) => execute(connection, text))

/** A batch is a transaction, but no transaction block, which LOCK needs. */
export const executeAtomically: typeof executeAll = (connection, statements) =>
  executeAll(connection, ["BEGIN", ...statements, "COMMIT"]).pipe(
    Effect.map((all) => all.slice(1, -1)),
    Effect.tapError(() => Effect.ignore(execute(connection, "ROLLBACK")))
  )

/** `client.listen` would keep a connection of the pool, which may be its only one. */
export const listen = (
  client: PgClient,
  channel: string,
  hear: (payload: string) => void
): Effect.Effect<void, SqlError> =>
  Effect.scoped(Effect.gen(function*() {
    const { make } = yield* Effect.promise(() => import("@effect/sql-pg/PgConnection")) // a participant may lack it
    const queue = yield* (yield* make(client.config)).listen(channel)
    // the queue fails when the connection is lost
    yield* Effect.ignore(Effect.forever(Effect.map(Queue.take(queue), ({ payload }) => hear(payload))))
  }))
