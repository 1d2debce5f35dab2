/**
 * The errors of PostgreSQL that no repetition cures, and what a person can do about them.
 *
 * @internal
 */
import * as Data from "effect/Data"
import { codeOf, isSqlState, isTlsMistake, mistakeCode, reasonOf } from "./sql.js"

export class Refusal extends Data.TaggedError("Refusal")<{
  readonly reason: "Authentication" | "Configuration" | "Permission" | "Version"
  readonly detail: string
}> {}

/** By the class of the SQLSTATE, or by all of it. */
const reasons: { readonly [code: string]: Refusal["reason"] } = {
  "28": "Authentication",
  "42501": "Permission",
  "3D": "Configuration",
  "3F": "Configuration",
  "42": "Configuration",
  "0A": "Version"
}

const remedies = (module: string): { readonly [reason in Refusal["reason"]]?: string } => ({
  Authentication: "check the user and the password of the connection, and the rules in pg_hba.conf",
  Permission: "grant the right to the user; the first start also needs CREATE on the database, unless an " +
    `administrator has run ${module}.migrate`,
  Configuration: "check the database and the schema of the connection"
})

const tlsRemedy = (code: string): string =>
  code === mistakeCode ? "" : /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/.test(code)
    ? "; name the authority of the server with sslrootcert=FILE in the URL, or with the option ssl.ca"
    : code.endsWith("BAD_DECRYPT") ?
    "; check sslpassword in the URL, or the option ssl.passphrase"
    : "; check the option ssl, sslmode in the URL, and PGSSLMODE"

/** Returns undefined for an error that may pass. `module` is the public module that has `migrate`. */
export const refusalOf = (error: unknown, module: string): Refusal | undefined => {
  const code = codeOf(error)
  const detail = reasonOf(error)
  if (isTlsMistake(error)) return new Refusal({ reason: "Configuration", detail: detail + tlsRemedy(code ?? "") })
  const reason = isSqlState(code)
    ? reasons[code] ?? reasons[code.slice(0, 2)]
    : /\b(password|SASL|SCRAM)\b/.test(detail) // the client cannot log in
    ? "Authentication"
    : undefined
  if (reason === undefined) return undefined
  const remedy = remedies(module)[reason]
  return new Refusal({ reason, detail: remedy === undefined ? detail : `${detail}; ${remedy}` })
}

/** The message of an error, with its SQLSTATE. */
export const detailOf = (error: unknown): string => {
  const code = codeOf(error)
  return isSqlState(code) ? `${reasonOf(error)} (SQLSTATE ${code})` : reasonOf(error)
}
