/**
 * The text of statements for PostgreSQL, and the content of its errors.
 *
 * @internal
 */

/** An SQL identifier for any text. */
export const identifier = (name: string): string => `"${name.replaceAll("\"", "\"\"")}"`

/** A string literal, whatever `standard_conforming_strings` says. */
export const quoted = (text: string): string =>
  `${text.includes("\\") ? "E" : ""}'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`

/** The text of a literal that `quoted` made. */
export const unquoted = (literal: string): string =>
  literal.replace(/^E?'|'$/g, "").replaceAll("''", "'").replaceAll("\\\\", "\\")

/** The SQLSTATE of a write on a standby, or on a connection that may only read. */
export const readOnly = "25006"

/** A column that says whether the server is a standby, whose data may be old. */
export const standby = "pg_is_in_recovery() AS standby"

/** The SQLSTATE of an error, wherever in it. */
export const codeOf = (error: unknown): string | undefined => {
  for (let at = error; typeof at === "object" && at !== null; at = "cause" in at ? at.cause : undefined) {
    if ("code" in at && typeof at.code === "string") return at.code
  }
  return undefined
}

/** The innermost message of an error. */
export const reasonOf = (error: unknown): string => {
  let reason = String(error)
  for (let at = error; at instanceof Error; at = at.cause) reason = at.message || (codeOf(at) ?? reason)
  return reason
}
