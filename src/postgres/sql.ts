/**
 * The text of statements for PostgreSQL, and the content of its errors.
 *
 * @internal
 */
import { Buffer } from "node:buffer"

/** An SQL identifier for any text. */
export const identifier = (name: string): string => `"${name.replaceAll("\"", "\"\"")}"`

/** A string literal, whatever `standard_conforming_strings` says. */
export const quoted = (text: string): string =>
  `${text.includes("\\") ? "E" : ""}'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`

/** The text of a literal that `quoted` made. */
export const unquoted = (literal: string): string =>
  literal.replace(/^E?'|'$/g, "").replaceAll("''", "'").replaceAll("\\\\", "\\")

/** A readable form of a name that any database can store. */
export const printable = (name: string): string =>
  JSON.stringify(name).slice(1, -1).replaceAll(
    /[^ -~]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

/** An array of numbers, nulls or printable texts, as PostgreSQL reads it. The driver takes several times as long. */
export const arrayText = (values: ReadonlyArray<unknown>): string => `{${JSON.stringify(values).slice(1, -1)}}`

const literal = (value: unknown): string =>
  value instanceof Uint8Array
    ? `E'\\\\x${Buffer.from(value.buffer, value.byteOffset, value.length).toString("hex")}'`
    : quoted(Array.isArray(value) ? arrayText(value) : String(value))

/**
 * The parts of one request that runs the statements in one transaction with the level READ COMMITTED, whatever the default of the
 * database is. It changes no setting of the session, and its locks never wait for the client. PostgreSQL accepts no
 * parameters for several statements, so literals replace them: bytes, numbers, texts, and arrays of numbers or of
 * printable texts.
 */
export const readCommitted = (
  statements: ReadonlyArray<string>,
  values: ReadonlyArray<unknown>
): ReadonlyArray<string> =>
  ["SET TRANSACTION ISOLATION LEVEL READ COMMITTED", ...statements].map((statement) =>
    statement.replaceAll(
      /"[^"]*"|'[^']*'|\$(\d+)/g,
      (text, number: string | undefined) => number === undefined ? text : literal(values[Number(number) - 1])
    )
  )

/** The SQLSTATE of a write on a standby, or on a connection that may only read. */
export const readOnly = "25006"

/** A column that says whether the server is a standby, whose data may be old. */
export const standby = "pg_is_in_recovery() AS standby"

/** One row with that column. A read joins its tables to it, so that it finds a standby also where they have no row. */
export const server = `(SELECT ${standby}) AS server`

/**
 * The same row for a statement that reaches its tables only through a function. The server then stops waiting for a
 * lock after this time. It does not notice by itself that the client has left.
 */
export const serverWaiting = (millis: number): string =>
  `(SELECT ${standby}, set_config('lock_timeout', '${waitMillisOf(millis)}', true)) AS server`

/** A duration as a value of `lock_timeout`. */
export const waitMillisOf = (millis: number): number => Math.min(Math.ceil(millis), 2 ** 31 - 1)

/**
 * A column that says whether row-level security applies to one of these tables. A policy hides rows without an error, so
 * they would count as absent.
 */
export const hiding = (tables: ReadonlyArray<string>): string =>
  `(${tables.map((table) => `row_security_active(${quoted(table)}::regclass)`).join(" OR ")}) AS hiding`

export const hiddenRows = "row-level security applies to the tables of Synod, and may hide their rows; turn it off " +
  "with ALTER TABLE ... DISABLE ROW LEVEL SECURITY, or give the role BYPASSRLS"

/**
 * An expression that makes the commit of its transaction wait for the disk and for the synchronous standbys. It lasts for
 * that transaction only, so it also works behind a pooler.
 */
export const durableCommit = `set_config('synchronous_commit',
  CASE current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, true)`

/** Whether the server has synchronous standbys. */
export const waitsForStandby = "(current_setting('synchronous_standby_names') <> '')"

/**
 * An expression that delays the answer of its statement until the synchronous standbys have all that the statement
 * read. PostgreSQL shows a commit that they lack if its wait for them was cut short, as by a restart.
 *
 * Only a transaction that has written to the WAL waits, so this writes an empty message, which needs no table. A
 * standby cannot write one.
 */
export const replicationBarrier = (
  condition: string
): string => `CASE WHEN ${waitsForStandby} AND NOT pg_is_in_recovery() THEN CASE WHEN ${condition} THEN
    ${durableCommit}
      || pg_logical_emit_message(true, 'synod', '')
  END END`

/** The SQLSTATE of an error, wherever in it. */
export const codeOf = (error: unknown): string | undefined => {
  for (let at = error; typeof at === "object" && at !== null; at = "cause" in at ? at.cause : undefined) {
    if ("code" in at && typeof at.code === "string") return at.code
  }
  return undefined
}

/** Errors of the client have other codes, or none. */
export const isSqlState = (code: string | undefined): code is string =>
  code !== undefined && /^[0-9A-Z]{5}$/.test(code) && code !== "EPIPE"

export const mistakeCode = "ERR_POSTGRES_SETTINGS"

/** A setting of the connection, the client or the server cannot be honoured. The message says what to do. */
export const mistake = (message: string): Error => Object.assign(new Error(message), { code: mistakeCode })

/** The client cannot read its certificates, does not trust that of the server, or the server has no TLS. */
export const isTlsMistake = (error: unknown): boolean =>
  codeOf(error) === mistakeCode ||
  /^(ERR_OSSL_|ERR_SSL_.*(ALERT_(UNKNOWN_CA|.*CERTIFICATE|PROTOCOL))|CRL_|INVALID_(CA|PURPOSE)|ERR_TLS_CERT|CERT_|SELF_SIGNED|DEPTH_ZERO|UNABLE_TO)/
    .test(codeOf(error) ?? "") ||
  /does not support (SSL|TLS)/.test(reasonOf(error))

/** The innermost message of an error. */
export const reasonOf = (error: unknown): string => {
  let reason = String(error)
  for (let at = error; at instanceof Error; at = at.cause) reason = at.message || (codeOf(at) ?? reason)
  return reason
}
