import { sqlError } from "../../../src/postgres/client.js"

export * from "effect/sql/SqlError"

/** The constructor of Effect 3. */
export const SqlError = function({ cause, message }) {
  return sqlError(message, cause)
}
