/**
 * The messages of etcd's API, as the gateway and the gRPC client both have them: 64-bit numbers are text, and zeros and
 * empty values are left out. They differ only in their bytes, which are base64 at the gateway.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { bufferOf } from "../../../../../network/codec/slab.js"
import { type Comparison, endOf, type KeyValue, type Operation, type Txn, type TxnResult } from "./requests.js"

type Bytes = string | Uint8Array

/** Returns text or bytes as a transport needs them. */
export type Encode = (data: string | Uint8Array) => Bytes

export const binary = (data: string | Uint8Array): Buffer =>
  typeof data === "string" ? Buffer.from(data) : bufferOf(data)

export const base64: Encode = (data) => binary(data).toString("base64")

const decode = (data: Bytes): Buffer => typeof data === "string" ? Buffer.from(data, "base64") : bufferOf(data)

interface Pair {
  readonly key: Bytes
  readonly value?: Bytes
  readonly create_revision: string
  readonly lease?: string
}

interface TxnMessage {
  readonly header: { readonly revision: string; readonly raft_term: string }
  readonly succeeded?: boolean
  readonly responses?: ReadonlyArray<{
    readonly response_range?: {
      readonly kvs?: ReadonlyArray<Pair>
      readonly count?: string
      readonly more?: boolean
    }
  }>
}

export interface WatchMessage {
  /** etcd has ended the watch, for example because its token is stale. */
  readonly canceled?: boolean
  readonly events?: ReadonlyArray<{ readonly kv: Pair }>
}

/** The answer to each method. */
export interface Answers {
  /** The gateway and gRPC have different names for it. */
  readonly version: { readonly etcdserver?: string; readonly version?: string }
  /** The leader is missing during an election. */
  readonly status: { readonly header?: { readonly member_id?: string }; readonly leader?: string }
  readonly authenticate: { readonly token: string }
  readonly txn: TxnMessage
  readonly grant: { readonly ID: string }
  readonly keepAlive: { readonly TTL?: string }
  readonly revoke: object
  readonly watch: WatchMessage
}

export type Method = keyof Answers

/** Equality is the default of `result`. */
const comparison = ({ end, key, value }: Comparison, encode: Encode) =>
  value === undefined
    ? { key: encode(key), range_end: end && encode(end), target: "CREATE", create_revision: "0" }
    : { key: encode(key), target: "VALUE", value: encode(value) }

const operation = (asked: Operation, encode: Encode) => {
  const key = encode(asked.key)
  switch (asked._tag) {
    case "Range": {
      const { end, isCountOnly, isKeysOnly, limit } = asked
      return {
        request_range: {
          key,
          range_end: end && encode(end),
          limit: limit?.toString(),
          keys_only: isKeysOnly,
          count_only: isCountOnly
        }
      }
    }
    case "Put":
      return { request_put: { key, value: encode(asked.value), lease: asked.lease } }
    case "Delete":
      return { request_delete_range: { key, range_end: encode(asked.end) } }
  }
}

export const txnMessage = ({ compare, failure, success }: Txn, encode: Encode): object => ({
  compare: compare?.map((one) => comparison(one, encode)),
  success: success.map((one) => operation(one, encode)),
  failure: failure?.map((one) => operation(one, encode))
})

const pair = ({ create_revision, key, lease = "0", value = "" }: Pair): KeyValue => ({
  key: decode(key).toString(),
  value: decode(value),
  createRevision: Number(create_revision),
  lease
})

export const resultOf = ({ header, responses = [], succeeded = false }: TxnMessage): TxnResult => ({
  revision: Number(header.revision),
  term: Number(header.raft_term),
  succeeded,
  found: responses.map(({ response_range: { count = "0", kvs = [], more = false } = {} }) => ({
    pairs: kvs.map(pair),
    count: Number(count),
    hasMore: more
  }))
})

/** Watches the keys that begin with `prefix`, without one of them. */
export const watchOthers = (prefix: string, except: string) => (encode: Encode): ReadonlyArray<object> => [
  { create_request: { key: encode(prefix), range_end: encode(except) } },
  { create_request: { key: encode(`${except}\0`), range_end: encode(endOf(prefix)) } }
]

/** The newest value in a message of a watch. Undefined in a message without values, such as the first one. */
export const newestOf = ({ events }: WatchMessage): string | undefined => {
  const value = events?.at(-1)?.kv.value
  return value === undefined ? undefined : decode(value).toString()
}
