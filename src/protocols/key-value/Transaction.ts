/**
 * Transactions over several keys: comparisons, and the operations that follow if all of them hold, or if one does not.
 * The semantics are those of etcd.
 *
 * @since 0.2.0
 */
import type { Counting, Details, Entry } from "./Entries.js"

/**
 * How a comparison relates what the store has to the given value.
 *
 * @since 0.2.0
 * @category models
 */
export type Relation = "=" | "!=" | "<" | ">"

/**
 * A condition on a key. An absent key has the revisions, the version and the lease 0. No comparison of its value holds.
 *
 * @since 0.2.0
 * @category models
 */
export type Compare =
  | { readonly key: string; readonly target: "value"; readonly is?: Relation | undefined; readonly value: string }
  | {
    readonly key: string
    readonly target: "createRevision" | "modRevision" | "version" | "lease"
    /** Defaults to `=`. */
    readonly is?: Relation | undefined
    readonly value: number
  }

/**
 * @since 0.2.0
 * @category models
 */
export type Operation =
  | { readonly _tag: "Get"; readonly key: string }
  | { readonly _tag: "Delete"; readonly key: string }
  | (
    & { readonly _tag: "Put"; readonly key: string; readonly value: string }
    & Pick<
      Details,
      "contentType" | "encoding" | "lease"
    >
  )

/**
 * A transaction. The operations are executed in their order, and each sees those before it.
 *
 * @since 0.2.0
 * @category models
 */
export interface Transaction {
  /** Without comparisons, `success` is executed. */
  readonly compare?: ReadonlyArray<Compare> | undefined
  readonly success?: ReadonlyArray<Operation> | undefined
  readonly failure?: ReadonlyArray<Operation> | undefined
}

/**
 * The result of one operation.
 *
 * @since 0.2.0
 * @category models
 */
export type Done =
  | { readonly _tag: "Get"; readonly key: string; readonly entry?: Entry | undefined }
  | { readonly _tag: "Delete"; readonly key: string; readonly existed: boolean }
  | { readonly _tag: "Put"; readonly key: string }

/**
 * The result of a transaction.
 *
 * @since 0.2.0
 * @category models
 */
export interface Transacted {
  readonly revision: number
  /** Whether all comparisons held. */
  readonly succeeded: boolean
  /** One for each executed operation. */
  readonly results: ReadonlyArray<Done>
}

/** The keys of a lease end by one command, whose result names them. */
const maxLeaseKeys = 4_096

/** The values that a transaction reads have at most this many characters, because its result is sent and stored. */
const maxReadCharacters = 2_097_152

/**
 * Executes a transaction, and changes the store. Returns "LeaseNotFound" if an operation names a lease that has ended,
 * and "TooLarge" if the values that it reads or the keys of a lease exceed their limits.
 *
 * @since 0.2.0
 * @category semantics
 */
export const transact = (
  store: Counting,
  { compare = [], failure = [], success = [] }: Transaction,
  revision: number
): Transacted | "TooLarge" | "LeaseNotFound" => {
  const succeeded = compare.every((one) => holds(store, one))
  const operations = succeeded ? success : failure
  let characters = 0
  for (const operation of operations) {
    if (operation._tag === "Get") characters += store.get(operation.key)?.length ?? 0
    else if (operation._tag === "Put" && operation.lease !== undefined) {
      const lease = store.lease(operation.lease)
      if (lease === undefined) return "LeaseNotFound"
      if (lease.keys.size + operations.length > maxLeaseKeys) return "TooLarge"
    }
  }
  return characters > maxReadCharacters
    ? "TooLarge"
    : { revision, succeeded, results: operations.map((operation) => execute(store, operation, revision)) }
}

const execute = (store: Counting, operation: Operation, revision: number): Done => {
  const { _tag, key } = operation
  switch (_tag) {
    case "Get":
      return { _tag, key, entry: store.entry(key) }
    case "Delete":
      return { _tag, key, existed: store.delete(key) }
    case "Put": {
      const { contentType, encoding, lease, value } = operation
      const isPlain = lease === undefined && contentType === undefined && encoding === undefined
      store.put(
        key,
        value,
        revision,
        isPlain ? undefined : {
          ...lease !== undefined && { lease },
          ...contentType !== undefined && { contentType },
          ...encoding !== undefined && { encoding }
        }
      )
      return { _tag, key }
    }
  }
}

const holds = (store: Counting, one: Compare): boolean => {
  const entry = store.entry(one.key)
  if (one.target === "value") return entry !== undefined && relates(entry.value, one.is, one.value)
  return relates(entry?.[one.target] ?? 0, one.is, one.value)
}

const relates = <A extends string | number>(found: A, relation: Relation = "=", given: A): boolean => {
  switch (relation) {
    case "=":
      return found === given
    case "!=":
      return found !== given
    case "<":
      return found < given
    case ">":
      return found > given
  }
}
