/**
 * How both stores are asked over HTTP: the requests of `synod node`, and those of etcd's JSON gateway, which takes keys
 * and values in base64.
 */
import { Buffer } from "node:buffer"
import { requestOf } from "./httpClient.js"

export interface Pair {
  readonly key: string
  readonly value: string
}

/** Requests as text, and what their answers say. Keys and values are ASCII. */
export interface Dialect {
  readonly put: (pair: Pair) => string
  /** Puts all of at most 128 keys at once. */
  readonly putAll: (pairs: ReadonlyArray<Pair>) => string
  /** A linearizable read. */
  readonly get: (key: string) => string
  readonly valueOf: (body: string) => string | undefined
  /** The first `limit` keys behind this one, in order: a linearizable read. */
  readonly list: (after: string, limit: number) => string
  readonly pairsOf: (body: string) => ReadonlyArray<Pair>
  /** Watches the keys with a prefix, which ends with a slash. */
  readonly watch: (prefix: string) => string
}

export const synod: Dialect = {
  put: ({ key, value }) => requestOf("PUT", `/kv/${key}`, value),
  putAll: (pairs) =>
    requestOf("POST", "/txn", JSON.stringify({ success: pairs.map((pair) => ({ _tag: "Put", ...pair })) })),
  get: (key) => requestOf("GET", `/kv/${key}`),
  valueOf: (body) => (JSON.parse(body) as Pair).value,
  list: (after, limit) => requestOf("GET", `/kv?after=${after}&limit=${limit}`),
  pairsOf: (body) => (JSON.parse(body) as { readonly entries: ReadonlyArray<Pair> }).entries,
  watch: (prefix) => requestOf("GET", `/watch?prefix=${prefix}`)
}

const encoded = (text: string): string => Buffer.from(text, "latin1").toString("base64")
const decoded = (text: string): string => Buffer.from(text, "base64").toString("latin1")

const post = (path: string, body: unknown): string => requestOf("POST", path, JSON.stringify(body))

const encodedPair = ({ key, value }: Pair): Pair => ({ key: encoded(key), value: encoded(value) })

const found = (body: string): ReadonlyArray<Pair> =>
  ((JSON.parse(body) as { readonly kvs?: ReadonlyArray<Pair> }).kvs ?? []).map(({ key, value }) => ({
    key: decoded(key),
    value: decoded(value)
  }))

export const etcd: Dialect = {
  put: (pair) => post("/v3/kv/put", encodedPair(pair)),
  putAll: (pairs) => post("/v3/kv/txn", { success: pairs.map((pair) => ({ request_put: encodedPair(pair) })) }),
  get: (key) => post("/v3/kv/range", { key: encoded(key) }),
  valueOf: (body) => found(body)[0]?.value,
  list: (after, limit) => post("/v3/kv/range", { key: encoded(`${after}\0`), range_end: encoded("\0"), limit }),
  pairsOf: found,
  // "0" is the character after the slash
  watch: (prefix) =>
    post("/v3/watch", { create_request: { key: encoded(prefix), range_end: encoded(`${prefix.slice(0, -1)}0`) } })
}
