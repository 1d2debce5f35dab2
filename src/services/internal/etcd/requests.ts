/**
 * The messages of etcd's JSON gateway that a shared log needs. Keys and values are base64, 64-bit numbers are text, and
 * zeros and empty values are left out.
 *
 * @internal
 */
import { Buffer } from "node:buffer"

export interface KeyValue {
  readonly key: string
  readonly value?: string
  readonly create_revision: string
  readonly lease?: string
}

interface Found {
  readonly kvs?: ReadonlyArray<KeyValue>
  readonly count?: string
  readonly more?: boolean
}

export interface TxnResponse {
  readonly header: { readonly revision: string; readonly raft_term: string }
  readonly succeeded?: boolean | undefined
  readonly responses?: ReadonlyArray<{ readonly response_range?: Found }> | undefined
  /** Whether an earlier try, whose answer was lost or said that etcd is full, may have been executed too. */
  readonly isRepeated: boolean
}

const base64 = (data: string | Uint8Array): string =>
  (typeof data === "string" ? Buffer.from(data) : Buffer.from(data.buffer, data.byteOffset, data.length))
    .toString("base64")

/** The end of the range of all keys that begin with `prefix`, whose last character is ASCII. */
const endOf = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)

export const get = (key: string, options: { readonly count_only?: boolean } = {}) => ({
  request_range: { key: base64(key), ...options }
})

/** At most `limit` keys from `first` on that begin with `prefix`. */
export const scan = (prefix: string, first: string, limit: number) => ({
  request_range: { key: base64(first), range_end: base64(endOf(prefix)), limit: String(limit) }
})

export const put = (key: string, value: string | Uint8Array, lease?: string) => ({
  request_put: { key: base64(key), value: base64(value), ...(lease !== undefined && { lease }) }
})

/** Deletes the keys from `first` up to and without `end`. */
export const remove = (first: string, end: string) => ({
  request_delete_range: { key: base64(first), range_end: base64(end) }
})

export const removeAll = (prefix: string) => remove(prefix, endOf(prefix))

/** Watches the keys that begin with `prefix`, without one of them. These are two messages. */
export const watchOthers = (prefix: string, except: string): string =>
  [{ key: base64(prefix), range_end: base64(except) }, { key: base64(`${except}\0`), range_end: base64(endOf(prefix)) }]
    .map((range) => JSON.stringify({ create_request: range })).join("\n")

export type Operation = ReturnType<typeof get | typeof scan | typeof put | typeof remove>

/** Holds if the key has this value, or does not exist if that is undefined. Equality is the default of `result`. */
export const is = (key: string, value: string | undefined) =>
  value === undefined
    ? { key: base64(key), target: "CREATE", create_revision: "0" }
    : { key: base64(key), target: "VALUE", value: base64(value) }

export interface Txn {
  readonly compare?: ReadonlyArray<ReturnType<typeof is>>
  readonly success: ReadonlyArray<Operation>
  readonly failure?: ReadonlyArray<Operation>
}

export const bytesOf = ({ value = "" }: KeyValue): Uint8Array => Buffer.from(value, "base64")

/** The value of the only key that the operation at `index` may have found. */
export const textOf = ({ responses }: TxnResponse, index: number): string | undefined => {
  const found = responses?.[index]?.response_range?.kvs?.[0]
  return found === undefined ? undefined : Buffer.from(found.value ?? "", "base64").toString()
}

/** The newest value in a line of a watch. Undefined in a line without values, such as the first one. */
export const newestOf = (line: string): string | undefined => {
  const { result } = JSON.parse(line) as {
    readonly result?: { readonly events?: ReadonlyArray<{ readonly kv: KeyValue }> }
  }
  const value = result?.events?.at(-1)?.kv.value
  return value === undefined ? undefined : Buffer.from(value, "base64").toString()
}

export const countOf = ({ responses }: TxnResponse, index: number): number =>
  Number(responses?.[index]?.response_range?.count ?? 0)
