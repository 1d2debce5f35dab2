/** The JSON of states and rows, for people and for SQL. */
import { Buffer } from "node:buffer"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Environment } from "./Environment.js"
import type { Row } from "./Epoch.js"

/** Encoded forms that JSON cannot represent become arrays and strings. */
const replacer = (_: string, value: unknown): unknown =>
  typeof value === "bigint"
    ? String(value)
    : value instanceof Map || value instanceof Set || value instanceof Uint8Array
    ? [...value]
    : value

export const jsonText = (encoded: unknown): string => JSON.stringify(encoded, replacer) ?? "null"

/** Whether the rows of a type get their JSON. */
export const keepsJson = ({ store }: Environment, { declared }: ActorType): boolean =>
  declared.sql === true && store.prepareJson !== undefined

/** `JSON.stringify` escapes a surrogate only if it stands alone. */
const escapes = /\\(?:\\|u0000|ud[89a-f][\da-f]{2})/g

/** Returns JSON that `jsonb` accepts: NUL and lone surrogates become U+FFFD. Numbers that are not finite become strings. */
export const documentOf = (fields: object): string =>
  JSON.stringify(
    fields,
    (key, value: unknown) => typeof value === "number" && !Number.isFinite(value) ? String(value) : replacer(key, value)
  ).replace(escapes, (escape) => escape === "\\\\" ? escape : "\uFFFD")

/** Returns the size of the envelope in which a row of `actors` has its JSON, or 0. */
const envelopeBytes = (row: Uint8Array | null | undefined): number =>
  row?.[0] === 3 ? 5 + new DataView(row.buffer, row.byteOffset).getUint32(1) : 0

/** JSON counts towards no limit of a step. */
export const sizeWithoutJson = (row: Uint8Array | null): number => (row?.length ?? 0) - envelopeBytes(row)

export const jsonBytesOf = ({ table, value }: Row): number => table === "actors" ? envelopeBytes(value) : 0

/** Ends the JSON behind the name of its last field, which has the state or the value. The store reports such a row. */
const cut = (row: Row): Row => {
  const bytes = Buffer.from(row.value!)
  const field = row.key.startsWith("%r/") ? ",\"value\":" : ",\"state\":"
  const start = bytes.subarray(0, jsonBytesOf(row)).indexOf(field, 5)
  if (start < 0) return row
  const head = Buffer.concat([bytes.subarray(0, start), Buffer.from(`${field}}`)])
  head.writeUInt32BE(head.length - 5, 1)
  return { ...row, value: new Uint8Array(Buffer.concat([head, bytes.subarray(jsonBytesOf(row))])) }
}

/** Cuts the largest JSON until it has saved `excess` bytes, and that of each row that is larger than `maxRowBytes`. */
export const fitted = (rows: ReadonlyArray<Row>, maxRowBytes: number, excess = 0): ReadonlyArray<Row> => {
  const shorter = new Map<Row, Row>()
  let saved = 0
  for (const row of rows.filter((one) => jsonBytesOf(one) > 0).sort((a, b) => jsonBytesOf(b) - jsonBytesOf(a))) {
    if (saved >= excess && overheadBytes + row.key.length + row.value!.length <= maxRowBytes) continue
    shorter.set(row, cut(row))
    saved += jsonBytesOf(row) - jsonBytesOf(shorter.get(row)!)
  }
  return rows.map((row) => shorter.get(row) ?? row)
}
