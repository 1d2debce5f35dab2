/**
 * Finds out whether the configuration of an application's client is enough to open connections to its database.
 *
 * @internal
 */
import type * as PgClient from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { connect } from "node:net"
import { createSecureContext } from "node:tls"
import * as Microtask from "../fibers/Microtask.js"
import * as ObservedLog from "../fibers/ObservedLog.js"
import { hasAddress, loginOf, sqlError, tlsReadingOf } from "./client.js"
import { onlyRow, reading, type Row, text } from "./columns.js"
import { makeLogin, settingsOf, withoutTls } from "./login.js"
import { Runner } from "./runner.js"
import type { Driver } from "./sessions.js"
import { borrowed, withClient } from "./sessions.js"
import { mistake, reasonOf, standby } from "./sql.js"
import { awaitDatabase, startMillisOf } from "./start.js"
import { ignoredBy, type Tls, tlsOf } from "./tls.js"

/** What must be equal for two connections, so that one can do the work of the other. */
const identity =
  `SELECT concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()), current_database(), session_user,
  current_user, current_setting('synchronous_commit')) AS identity, ${standby}`

const identityIn = (rows: ReadonlyArray<Row>): string => text(onlyRow(rows), "identity")

const probeAttempts = 4
const probeMillis = 30_000

/** The clients whose connections come from a driver. */
export const ownClients = new WeakMap<object, Driver>()

const configOf = (sql: SqlClient) => (sql as { readonly config?: PgClient.PgPoolConfig }).config // a `PgClient` has it

/** Keeps only the message of an error, because that of an invalid URL has the password in a field. */
const checking = <A>(check: () => A): Effect.Effect<A, SqlError> =>
  Effect.try({ try: check, catch: (error) => sqlError(reasonOf(error), mistake(reasonOf(error))) })

/** Fails if Effect's client has less protection than this configuration says. */
export const checkTls = (config: PgClient.PgPoolConfig): Effect.Effect<void, SqlError> =>
  checking(() => {
    const settings = settingsOf(config)
    const ignored = ignoredBy(tlsReadingOf(config, settings.parameters), settings)
    if (ignored === undefined) return
    const remedy = /channel_?binding/i.test(ignored)
      ? "replace it with sslmode=verify-full"
      : "give all settings of TLS in the option ssl, and none in the URL"
    throw mistake(`the PgClient does not honour ${ignored}; ${remedy}, or use layerConnect for a store or a log`)
  })

/** The same for the client of an application. It precedes the first statement. */
export const checkClient = (sql: SqlClient): Effect.Effect<void, SqlError> => {
  const config = configOf(sql)
  return config === undefined ? Effect.void : checkTls(config)
}

/** Bundlers accept a missing package inside `try`. */
const loadPg = async () => {
  try {
    return await import("pg")
  } catch {
    return undefined
  }
}

/** What the settings say about TLS. It logs those that contradict each other. */
const readTls = (config: PgClient.PgPoolConfig): Effect.Effect<Tls, SqlError> =>
  Effect.gen(function*() {
    const tls = yield* checking(() => tlsOf(settingsOf(config)))
    if (tls.warning !== undefined) yield* ObservedLog.warning(`PostgreSQL: ${tls.warning}`)
    return tls
  })

/** Moves all settings of TLS into the option `ssl`, the only place where Effect's clients honour them. */
export const withTlsInOption = (config: PgClient.PgPoolConfig): Effect.Effect<PgClient.PgPoolConfig, SqlError> =>
  Effect.gen(function*() {
    const pg = yield* Effect.promise(loadPg)
    const { binding, isOptional, ssl } = yield* readTls(config)
    const [bare, login] = yield* checking(() => {
      if (binding === "require") {
        throw mistake("a PgClient does not honour channel_binding=require; remove it, and use sslmode=verify-full")
      }
      // the client of Effect 4 would throw for a malformed key or list in a listener of its socket, which ends the process
      if (ssl) createSecureContext(ssl)
      const bare = { ...config, url: config.url && Redacted.make(withoutTls(Redacted.value(config.url))) }
      return [bare, pg ? new pg.Client(loginOf(bare)) : loginOf(bare)] as const
    })
    const { host = "localhost", port = 5432 } = login
    if (ssl) ssl.host ??= host // without it, Node.js checks the name "localhost" for an IP address
    if (!isOptional) return { ...bare, ssl }

    const isTcp = loginOf(bare).stream === undefined && !host.startsWith("/")
    return { ...bare, ssl: isTcp && (yield* awaitDatabase(offersTls(host, port), startMillisOf())) && ssl }
  })

/** The message SSLRequest of PostgreSQL's protocol. */
const sslRequest = Uint8Array.of(0, 0, 0, 8, 4, 210, 22, 47)

/** Asks a server whether it has TLS. Effect's clients cannot both accept any certificate and do without one. */
const offersTls = (host: string, port: number): Effect.Effect<boolean, SqlError> =>
  Microtask.callback((resume) => {
    const socket = connect({ host, port, timeout: probeMillis })
    const fail = (cause: Error) => resume(Effect.fail(sqlError(cause.message, cause)))
    socket.on("error", fail)
    socket.on("close", () => fail(Object.assign(new Error("the server has not answered"), { code: "ECONNRESET" })))
    socket.on("timeout", () => socket.destroy())
    socket.once("data", (answer) => {
      resume(Effect.succeed(answer.toString() !== "N"))
      socket.destroy()
    })
    socket.write(sslRequest)
    return Effect.sync(() => socket.destroy())
  })

/** Returns undefined without the package `pg`. Fails if a setting cannot be honoured. */
export const makeDriver = (config: PgClient.PgPoolConfig): Effect.Effect<Driver | undefined, SqlError> =>
  Effect.gen(function*() {
    const pg = yield* Effect.promise(loadPg)
    yield* readTls(config)
    return pg && { pg, config, login: yield* checking(() => makeLogin(pg, config)) }
  })

/** Returns the driver for a client, or the reason why it has none. Fails if the client itself does not work. */
export const driverOf = (sql: SqlClient): Effect.Effect<Result.Result<Driver, string>, SqlError> =>
  Effect.gen(function*() {
    const [own, config] = [ownClients.get(sql), configOf(sql)]
    const probe = reading(new Runner(borrowed(sql), probeMillis).run(identity), identityIn) // fails on a standby
    if (own !== undefined) return yield* Effect.as(probe, Result.succeed(own))
    if (config === undefined) return Result.fail("the client is not a PgClient")
    yield* checkTls(config)
    if (!hasAddress(config)) return Result.fail("the configuration of the client has no host")
    const driver = yield* makeDriver(config)
    if (driver === undefined) return Result.fail("the package pg cannot be imported")
    for (let attempt = 1;; attempt++) {
      const expected = yield* probe
      const found = yield* withClient(driver, async (client) => identityIn((await client.query<Row>(identity)).rows))
        .pipe(
          Effect.timeoutOrElse({ duration: probeMillis, orElse: () => Effect.fail(new Error("timeout expired")) }),
          Effect.result
        )
      if (Result.isSuccess(found) && found.success === expected) return Result.succeed(driver)
      const reason = Result.isFailure(found) ? reasonOf(found.failure) : "they reach another server, user or setting"
      if (attempt === probeAttempts || reason.includes("timeout")) return Result.fail(reason)
    }
  })

/** The warning for a client without a driver. */
export const sharing = (reason: string): string =>
  `cannot open connections of its own to PostgreSQL (${reason}), and shares the pool of its client`
