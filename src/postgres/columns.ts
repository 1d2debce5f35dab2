/**
 * The one way to read a reply of PostgreSQL. A value of an unexpected type, a missing column and a wrong number of rows
 * are errors. If they counted as absence, an actor whose state cannot be read would begin again with its initial state.
 *
 * The readers of columns and rows throw. Call them within `reading` or `checked`, which return a `SqlError`.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { SqlError } from "effect/sql/SqlError"
import { sqlError } from "./client.js"
import { mistake, reasonOf } from "./sql.js"

export type Row = Readonly<Record<string, unknown>>
export type Rows = ReadonlyArray<Row>

/** Follows the description of a value that the client has changed. */
export const parserAdvice = "the likely cause is a type parser or a transformation of the application, such as " +
  "the option types of its PgClient. Remove it, or give Synod connections of its own with layerConnect"

/** The message leaves out the value, which may be data of the application. */
const unexpected = (row: Row, name: string, expected: string): Error => {
  const value = row[name]
  const found = value === undefined ? "is missing" : value === null ? "is null" : `has another ${typeof value} value`
  return mistake(`the column ${name} of a reply should have ${expected}, but ${found}; ${parserAdvice}`)
}

export const text = (row: Row, name: string): string => {
  const value = row[name]
  if (typeof value === "string") return value
  throw unexpected(row, name, "text")
}

export const boolean = (row: Row, name: string): boolean => {
  const value = row[name]
  if (typeof value === "boolean") return value
  throw unexpected(row, name, "a boolean")
}

export const bytes = (row: Row, name: string): Uint8Array => {
  const value = row[name]
  if (value instanceof Uint8Array) return value
  throw unexpected(row, name, "bytes")
}

const digits = /^-?\d+$/

/** Clients give an integer as a number, a bigint or its digits. One that a number cannot hold exactly is refused. */
export const integer = (row: Row, name: string): number => {
  const value = row[name]
  const number = typeof value === "bigint" || (typeof value === "string" && digits.test(value)) ? Number(value) : value
  if (typeof number === "number" && Number.isSafeInteger(number)) return number
  throw unexpected(row, name, "an integer")
}

/** Reads a column that may be NULL. */
export const orNull = <A>(read: (row: Row, name: string) => A, row: Row, name: string): A | null =>
  row[name] === null ? null : read(row, name)

/** The error for a reply whose columns have the right types, but which cannot be the answer to its statement. */
export const malformed = (problem: string): Error =>
  mistake(`a reply ${problem}; look for a proxy, a policy or another program that changes statements or tables`)

/** Returns the first row of a statement that always has one. */
export const firstRow = (rows: Rows): Row => {
  if (rows[0] === undefined) throw malformed("has no row")
  return rows[0]
}

export const optionalRow = (rows: Rows): Row | undefined => {
  if (rows.length > 1) throw malformed(`has ${rows.length} rows instead of one`)
  return rows[0]
}

export const onlyRow = (rows: Rows): Row => optionalRow(rows) ?? firstRow(rows)

export const checked = <A>(rows: Rows, read: (rows: Rows) => A): Result.Result<A, SqlError> => {
  try {
    return Result.succeed(read(rows))
  } catch (cause) {
    return Result.fail(sqlError(reasonOf(cause), cause))
  }
}

export const reading = <A, E, R>(
  reply: Effect.Effect<Rows, E, R>,
  read: (rows: Rows) => A
): Effect.Effect<A, E | SqlError, R> => Effect.flatMap(reply, (rows) => Effect.fromResult(checked(rows, read)))
