/**
 * The transactions of etcd that a shared log needs. `messages.ts` turns them into messages.
 *
 * @internal
 */
import { bufferOf } from "../../../../../network/codec/slab.js"

export type Operation =
  | {
    readonly _tag: "Range"
    readonly key: string
    readonly end?: string
    readonly limit?: number
    readonly isCountOnly?: boolean
    readonly isKeysOnly?: boolean
  }
  | { readonly _tag: "Put"; readonly key: string; readonly value: string | Uint8Array; readonly lease?: string }
  | { readonly _tag: "Delete"; readonly key: string; readonly end: string }

/** Holds if the key has this value, or does not exist if the value is undefined. */
export interface Comparison {
  readonly key: string
  readonly value: string | undefined
  /** Without a value: no key from `key` up to and without this one exists. */
  readonly end?: string
}

export interface Txn {
  readonly compare?: ReadonlyArray<Comparison>
  readonly success: ReadonlyArray<Operation>
  readonly failure?: ReadonlyArray<Operation>
}

export interface KeyValue {
  readonly key: string
  readonly value: Uint8Array
  readonly createRevision: number
  /** The decimal id of its lease, or "0". */
  readonly lease: string
}

/** The result of an operation. That of a write is empty. */
export interface Found {
  readonly pairs: ReadonlyArray<KeyValue>
  readonly count: number
  readonly hasMore: boolean
}

export interface TxnResult {
  readonly revision: number
  readonly term: number
  readonly succeeded: boolean
  readonly found: ReadonlyArray<Found>
}

export interface TxnResponse extends TxnResult {
  /** Whether an earlier try, whose answer was lost or said that etcd is full, may have been executed too. */
  readonly isRepeated: boolean
}

/** The end of the range of all keys that begin with `prefix`, whose last character is ASCII. */
export const endOf = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)

export const get = (key: string): Operation => ({ _tag: "Range", key })

/** Counts a key without reading its value. */
export const exists = (key: string): Operation => ({ _tag: "Range", key, isCountOnly: true })

/** At most `limit` keys from `first` on that begin with `prefix`. 0 is no limit. */
export const scan = (prefix: string, first: string, limit: number): Operation => ({
  _tag: "Range",
  key: first,
  end: endOf(prefix),
  limit
})

/** At most `limit` keys from `first` up to and without `end`, without their values. */
export const list = (first: string, end: string, limit: number): Operation => ({
  _tag: "Range",
  key: first,
  end,
  limit,
  isKeysOnly: true
})

export const put = (key: string, value: string | Uint8Array, lease?: string): Operation =>
  lease === undefined ? { _tag: "Put", key, value } : { _tag: "Put", key, value, lease }

/** Deletes the keys from `first` up to and without `end`. */
export const remove = (first: string, end: string): Operation => ({ _tag: "Delete", key: first, end })

export const removeAll = (prefix: string): Operation => remove(prefix, endOf(prefix))

export const is = (key: string, value: string | undefined): Comparison => ({ key, value })

/** Holds if no key begins with `prefix`. */
export const isEmpty = (prefix: string): Comparison => ({ key: prefix, value: undefined, end: endOf(prefix) })

/** The only key that the operation at `index` may have found. */
export const pairOf = ({ found }: TxnResult, index: number): KeyValue | undefined => found[index]?.pairs[0]

export const textOf = (result: TxnResult, index: number): string | undefined => {
  const pair = pairOf(result, index)
  return pair === undefined ? undefined : bufferOf(pair.value).toString()
}

export const countOf = ({ found }: TxnResult, index: number): number => found[index]?.count ?? 0
