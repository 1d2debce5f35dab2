/**
 * The messages of etcd's JSON gateway. Keys and values are base64, 64-bit numbers are text, and zeros and empty values
 * are left out.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { bufferOf } from "../../../network/internal/slab.js"
import { type Comparison, endOf, type KeyValue, type Operation, type Txn, type TxnResult } from "./requests.js"

interface JsonPair {
  readonly key: string
  readonly value?: string
  readonly create_revision: string
  readonly lease?: string
}

interface JsonResult {
  readonly header: { readonly revision: string; readonly raft_term: string }
  readonly succeeded?: boolean
  readonly responses?: ReadonlyArray<{
    readonly response_range?: {
      readonly kvs?: ReadonlyArray<JsonPair>
      readonly count?: string
      readonly more?: boolean
    }
  }>
}

const base64 = (data: string | Uint8Array): string =>
  (typeof data === "string" ? Buffer.from(data) : bufferOf(data)).toString("base64")

/** Equality is the default of `result`. */
const comparison = ({ key, value }: Comparison) =>
  value === undefined
    ? { key: base64(key), target: "CREATE", create_revision: "0" }
    : { key: base64(key), target: "VALUE", value: base64(value) }

const operation = (asked: Operation) => {
  const key = base64(asked.key)
  switch (asked._tag) {
    case "Range": {
      const { end, isCountOnly, limit } = asked
      return {
        request_range: { key, range_end: end && base64(end), limit: limit?.toString(), count_only: isCountOnly }
      }
    }
    case "Put":
      return { request_put: { key, value: base64(asked.value), lease: asked.lease } }
    case "Delete":
      return { request_delete_range: { key, range_end: base64(asked.end) } }
  }
}

export const stringifyTxn = ({ compare, failure, success }: Txn): string =>
  JSON.stringify({
    compare: compare?.map(comparison),
    success: success.map(operation),
    failure: failure?.map(operation)
  })

const pair = ({ create_revision, key, lease = "0", value = "" }: JsonPair): KeyValue => ({
  key: Buffer.from(key, "base64").toString(),
  value: Buffer.from(value, "base64"),
  createRevision: Number(create_revision),
  lease
})

export const parseResult = (text: string): TxnResult => {
  const { header, responses = [], succeeded = false } = JSON.parse(text) as JsonResult
  return {
    revision: Number(header.revision),
    term: Number(header.raft_term),
    succeeded,
    found: responses.map(({ response_range: { count = "0", kvs = [], more = false } = {} }) => ({
      pairs: kvs.map(pair),
      count: Number(count),
      hasMore: more
    }))
  }
}

/** Watches the keys that begin with `prefix`, without one of them. These are two messages. */
export const watchOthers = (prefix: string, except: string): string =>
  [{ key: base64(prefix), range_end: base64(except) }, { key: base64(`${except}\0`), range_end: base64(endOf(prefix)) }]
    .map((range) => JSON.stringify({ create_request: range })).join("\n")

/** The newest value in a line of a watch. Undefined in a line without values, such as the first one. */
export const newestOf = (line: string): string | undefined => {
  const { result } = JSON.parse(line) as {
    readonly result?: { readonly events?: ReadonlyArray<{ readonly kv: JsonPair }> }
  }
  const value = result?.events?.at(-1)?.kv.value
  return value === undefined ? undefined : Buffer.from(value, "base64").toString()
}
