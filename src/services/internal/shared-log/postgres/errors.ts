/**
 * The meaning of errors of PostgreSQL and of its client for a shared log.
 *
 * @internal
 */
import type { SqlError } from "@effect/sql/SqlError"
import { codeOf, isSqlState, isTlsMistake, reasonOf } from "../../../../postgres/sql.js"
import { LogOutcomeUnknown, LogRefused, LogUnavailable } from "../../../SharedLogError.js"

export const engine = "PostgreSQL"

export const tooLarge = (detail: string) => new LogRefused({ engine, reason: "TooLarge", detail })

/** By the class of the SQLSTATE, or by all of it. */
const reasons: { readonly [code: string]: LogRefused["reason"] } = {
  "28": "Authentication",
  "42501": "Permission",
  "3D": "Configuration",
  "3F": "Configuration",
  "42": "Configuration",
  "0A": "Version"
}

/** What a person can do about it. */
const remedies: { readonly [reason in LogRefused["reason"]]?: string } = {
  Authentication: "check the user and the password of the connection, and the rules in pg_hba.conf",
  Permission: "grant the right to the user; the first start also needs CREATE on the database, unless an " +
    "administrator has run PostgresLog.migrate",
  Configuration: "check the database and the schema of the connection"
}

/** A request that has no effect if it fails. */
export const failure = (error: SqlError): LogRefused | LogUnavailable => {
  const code = codeOf(error)
  const detail = reasonOf(error)
  if (isTlsMistake(error)) {
    return new LogRefused({ engine, reason: "Configuration", detail: `${detail}; check the option ssl`, cause: error })
  }
  const reason = isSqlState(code)
    ? reasons[code] ?? reasons[code.slice(0, 2)]
    : /\b(password|SASL|SCRAM)\b/.test(detail) // the client cannot log in
    ? "Authentication"
    : undefined
  return reason === undefined
    ? new LogUnavailable({ engine, detail: isSqlState(code) ? `${detail} (SQLSTATE ${code})` : detail, cause: error })
    : new LogRefused({
      engine,
      reason,
      detail: remedies[reason] === undefined ? detail : `${detail}; ${remedies[reason]}`,
      cause: error
    })
}

/**
 * The classes after which a transaction may be committed: the connection broke, an administrator or a crash ended it,
 * or the server failed. After any other error of a statement PostgreSQL has undone it.
 */
const unsure = new Set(["08", "57", "58", "XX"])

/** An append that failed. It had no effect if the server said so, or if there was no connection to send it on. */
export const appendFailure = (error: SqlError): LogOutcomeUnknown | LogRefused | LogUnavailable => {
  const code = codeOf(error)
  const isUndone = isSqlState(code) && !unsure.has(code.slice(0, 2))
  return isUndone || error.message.startsWith("Failed to acquire connection")
    ? failure(error)
    : new LogOutcomeUnknown({ engine, detail: reasonOf(error), cause: error })
}
