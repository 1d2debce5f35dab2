/**
 * Refuses, at a start, the habits of an application or an administrator that would change what Synod reads.
 *
 * Synod does not override them for its sessions, because a proxy that pools transactions would pass such settings on to
 * the application. Settings that are not named here have no effect on its statements.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { Buffer } from "node:buffer"
import type { Row, Rows } from "./columns.js"
import { boolean, bytes, integer, onlyRow, orNull, parserAdvice, reading, text } from "./columns.js"
import { mistake } from "./sql.js"

const expectSample = (type: string, isIntact: boolean): void => {
  if (!isIntact) throw mistake(`the client changes values of the type ${type}; ${parserAdvice}`)
}

const sampleText = " Sample_of text "

/** A parser may also return a wrong value of the right type, which only a known value shows. */
const samples = `SELECT $1::text AS sample_text, true AS sample_true, false AS sample_false, 1000200 AS sample_int`

const readSamples = (row: Row): void => {
  expectSample("text", text(row, "sample_text") === sampleText)
  expectSample("boolean", boolean(row, "sample_true") && !boolean(row, "sample_false"))
  expectSample("integer", integer(row, "sample_int") === 1_000_200)
}

/** A schema hides a built-in function or operator only if `search_path` names it before `pg_catalog`. */
const shadowing = `(
  WITH path AS (SELECT pg_catalog.current_schemas(true) AS names), early AS (
    SELECT n.oid FROM pg_catalog.pg_namespace AS n, path
    WHERE pg_catalog.array_position(names, nspname) < pg_catalog.array_position(names, 'pg_catalog')
  )
  SELECT own.proname::text FROM pg_catalog.pg_proc AS own JOIN pg_catalog.pg_proc AS usual USING (proname, proargtypes)
  WHERE EXISTS (SELECT FROM early) AND own.pronamespace IN (TABLE early)
    AND usual.pronamespace = 'pg_catalog'::regnamespace
  UNION ALL
  SELECT own.oprname::text
  FROM pg_catalog.pg_operator AS own JOIN pg_catalog.pg_operator AS usual USING (oprname, oprleft, oprright)
  WHERE EXISTS (SELECT FROM early) AND own.oprnamespace IN (TABLE early)
    AND usual.oprnamespace = 'pg_catalog'::regnamespace
  LIMIT 1
)`

const settings = `pg_catalog.current_setting('client_encoding') AS encoding,
  pg_catalog.current_setting('array_nulls') AS array_nulls, ${shadowing} AS shadowed`

export const refusedSetting = (problem: string, wanted: string): Error =>
  mistake(`${problem}; give the role of Synod the setting ${wanted}, as with ALTER ROLE ... SET`)

const readSettings = (row: Row): void => {
  const [encoding, shadowed] = [text(row, "encoding"), orNull(text, row, "shadowed")]
  if (encoding !== "UTF8") throw refusedSetting(`the session has the encoding ${encoding}`, "client_encoding = UTF8")
  if (text(row, "array_nulls") !== "on") throw refusedSetting("the session reads NULL as text", "array_nulls = on")
  if (shadowed !== null) {
    throw refusedSetting(`a schema of search_path hides the built-in ${shadowed}`, "search_path = pg_catalog")
  }
}

/** Checks the client that runs the statements of a start. These read only texts, booleans and small integers. */
export const checkHabits = (sql: SqlClient): Effect.Effect<void, SqlError> =>
  reading(sql.unsafe<Row>(`${samples}, ${settings}`, [sampleText]), (rows) => {
    readSamples(onlyRow(rows))
    readSettings(onlyRow(rows))
  })

const sampleHex = "00275c7fc3ff"

/** A statement with known values of the types that only the data have, and the reader that refuses other values. */
export const dataSamples = {
  text: `SELECT decode($1, 'hex') AS sample_bytea, ${Number.MAX_SAFE_INTEGER}::bigint AS sample_bigint`,
  values: [sampleHex],
  read: (rows: Rows): void => {
    expectSample("bytea", Buffer.from(bytes(onlyRow(rows), "sample_bytea")).toString("hex") === sampleHex)
    expectSample("bigint", integer(onlyRow(rows), "sample_bigint") === Number.MAX_SAFE_INTEGER)
  }
}

/** Checks a client whose connections also carry the data. */
export const checkSharedClient = (sql: SqlClient): Effect.Effect<void, SqlError> =>
  reading(sql.unsafe<Row>(dataSamples.text, dataSamples.values), dataSamples.read)
