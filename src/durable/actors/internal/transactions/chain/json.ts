/**
 * What SQL must know of locks and verdicts to show a transaction wholly or not at all. Their rows get an envelope of JSON, which the
 * views of `stores/postgres/exact.ts` read. It is a stored format. The runtime never reads it back.
 */
import { Buffer } from "node:buffer"
import { invariant } from "../../errors.js"
import type { Environment } from "../../partition/Environment.js"
import type { Row } from "../../partition/Epoch.js"
import { jsonBytesOf, keepsJson } from "../../partition/json.js"
import { isKeyOfRow } from "../../rows/rowKeys.js"
import { lockRow, verdictRow } from "../../rows/transactions.js"
import type { Draft } from "../../step/Draft.js"
import type { Entry } from "../Ledger.js"

/** An envelope begins with the number of its layout and the length of its JSON. */
const headBytes = 5

/**
 * Returns `[key, offset, length]` for the JSON of each row in `bytes`. The length is 0 for a row that leaves the views. A copy of the
 * JSON would make the lock twice as large, and PostgreSQL would refuse all of it for one value that it cannot parse.
 */
const placesOf = (rows: ReadonlyArray<Row>, bytes: Buffer) => {
  const places = new Map<string, readonly [key: string, offset: number, length: number]>()
  let end = 0
  for (const row of rows) {
    const json = row.value?.subarray(headBytes, jsonBytesOf(row)) ?? new Uint8Array(0)
    const offset = bytes.indexOf(json, end)
    invariant(offset >= 0, "a lock has the bytes of its rows, in their order")
    end = offset + json.length
    places.set(row.key, [row.key, offset, json.length]) // only the last write of a row counts
  }
  return [...places.values()]
}

/** Adds the envelope to a lock, if SQL sees its actor before or after the step. */
export const lockForSql = ({ actor: { epoch: { env }, key, type }, before }: Draft, entry: Entry): Entry => {
  const { change, row } = entry
  if (change._tag !== "Lock" || !(keepsJson(env, type) || before.json !== undefined)) return entry
  const lock = change.note!
  const shown = lock.draft.step.rows.filter((one) => one.table === "actors" && (one.key === key || isKeyOfRow(one.key)))
  if (shown.length === 0) return entry
  const json = JSON.stringify({ id: lock.id, rows: placesOf(shown, Buffer.from(row.value!)) })
  return { change, row: { ...row, value: lockRow.encode({ ...lock, json }) } }
}

/** Adds the envelope to a verdict that commits. The types of the locked actors may have the option `sql` only on other hosts. */
export const verdictForSql = ({ store }: Environment, entry: Entry): Entry => {
  const { change, row } = entry
  if (store.prepareJson === undefined || change._tag !== "Verdict") return entry
  const verdict = change.note!
  if (verdict.result._tag !== "Committed") return entry
  return { change, row: { ...row, value: verdictRow.encode({ ...verdict, json: "{\"isCommitted\":true}" }) } }
}
