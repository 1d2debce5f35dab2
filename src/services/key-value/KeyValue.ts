/**
 * A replicated key-value store: strings to strings, linearizable, on any algorithm that provides
 * `ReplicatedStateMachine.Consensus`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue, Raft } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   yield* KeyValue.put("colour", "blue")
 *   return yield* KeyValue.get("colour") // Option.some("blue")
 * })
 * program.pipe(Effect.provide(KeyValue.layer), Effect.provide(Raft.layer({ node: "a", nodes: ["a", "b", "c"] })))
 * ```
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { onEach } from "../../fibers/Instances.js"
import * as Microtask from "../../fibers/Microtask.js"
import type { Entry } from "../../protocols/key-value/Entries.js"
import { entryOf } from "../../protocols/key-value/Entries.js"
import type * as Semantics from "../../protocols/key-value/KeyValue.js"
import type { Transacted, Transaction } from "../../protocols/key-value/Transaction.js"
import { briefly } from "../consensus/internal/replica/client/Reads.js"
import type {
  Compacted,
  OutcomeUnknown,
  ProposeOptions,
  ReadOptions,
  Replica,
  StartError,
  Unavailable
} from "../consensus/ReplicatedStateMachine.js"
import { Consensus, machine } from "../consensus/ReplicatedStateMachine.js"
import type { Content } from "./internal/bytes.js"
import { contentOf, operationOf } from "./internal/bytes.js"
import type { Leases } from "./internal/leases.js"
import { expire, leasesOf } from "./internal/leases.js"
import type { ListOptions, Page } from "./internal/listing.js"
import { KeyListing } from "./internal/listing.js"
import { definition } from "./internal/machine.js"
import type { LeaseNotFound } from "./internal/transactions.js"
import { transact } from "./internal/transactions.js"
import type { Change, WatchOptions } from "./internal/watch.js"
import { watch as watchKeys } from "./internal/watch.js"
/** @since 0.2.0 */
export type { Change, WatchOptions } from "./internal/watch.js"
/** @since 0.2.0 */
export type { Details, Entry } from "../../protocols/key-value/Entries.js"
/** @since 0.2.0 */
export type { Compare, Operation, Transacted, Transaction } from "../../protocols/key-value/Transaction.js"
/** @since 0.2.0 */
export type { Content } from "./internal/bytes.js"
/** @since 0.2.0 */
export type { Leases } from "./internal/leases.js"
/** @since 0.2.0 */
export type { Leased } from "../../protocols/key-value/Leases.js"
/** @since 0.2.0 */
export { LeaseNotFound } from "./internal/transactions.js"
/** @since 0.2.0 */
export type { ListOptions, Page } from "./internal/listing.js"

/**
 * The outcome of `compareAndSet`: whether the value was written, and the value that the store had before.
 *
 * @since 0.1.0
 * @category models
 */
export interface Comparison {
  readonly written: boolean
  readonly found: Option.Option<string>
}

/**
 * The store at this node.
 *
 * @since 0.1.0
 * @category models
 */
export interface KeyValueService {
  readonly get: (key: string, options?: ReadOptions) => Effect.Effect<Option.Option<string>, Unavailable>
  readonly put: (
    key: string,
    value: string,
    options?: ProposeOptions
  ) => Effect.Effect<void, Unavailable | OutcomeUnknown>
  /** Deletes a key. Returns whether the store had it. */
  readonly delete: (key: string, options?: ProposeOptions) => Effect.Effect<boolean, Unavailable | OutcomeUnknown>
  /** Writes `value` if the present value is `expected`. `null` expects an absent key. */
  readonly compareAndSet: (
    key: string,
    expected: string | null,
    value: string,
    options?: ProposeOptions
  ) => Effect.Effect<Comparison, Unavailable | OutcomeUnknown>
  /** Returns a key with its value, and with its revisions if the store keeps them: from its first transaction on. */
  readonly entry: (key: string, options?: ReadOptions) => Effect.Effect<Option.Option<Entry>, Unavailable>
  /** Executes `success` if all comparisons hold, and `failure` otherwise, as one command. */
  readonly transact: (
    transaction: Transaction,
    options?: ProposeOptions
  ) => Effect.Effect<Transacted, Unavailable | OutcomeUnknown | LeaseNotFound>
  /** Returns a value as bytes, with its content type. */
  readonly getBytes: (key: string, options?: ReadOptions) => Effect.Effect<Option.Option<Content>, Unavailable>
  /**
   * Writes bytes with their content type, by a transaction. For `get`, bytes that are not UTF-8 are text in base 64,
   * and the `encoding` of the entry says so.
   */
  readonly putBytes: (
    key: string,
    content: Content,
    options?: ProposeOptions
  ) => Effect.Effect<Transacted, Unavailable | OutcomeUnknown | LeaseNotFound>
  /** Leases. A key with a lease is removed when the lease is not renewed in time. */
  readonly leases: Leases
  /**
   * Returns all keys with a prefix and their values, in the order of the keys, at one revision. With `limit` it returns
   * a page. For the next one, give the `revision` of the first page, and the last key as `after`, to the same node within
   * a minute. Otherwise it fails with `Compacted`.
   */
  readonly list: (prefix: string, options?: ListOptions) => Effect.Effect<Page, Unavailable | Compacted>
  /**
   * The changes of a key or of all keys with a prefix, from a revision or from the next one on. A revision that is no
   * longer kept, also because the consumer is too slow, fails with `Compacted`: list the keys again, and watch from the
   * revision after the listing. Fails with `Unavailable` when the store stops at this node.
   */
  readonly watch: (options?: WatchOptions) => Stream.Stream<Change, Compacted | Unavailable>
  /** The replica below: status, statistics, watching, and the synchronous `unsafePropose` and `unsafeRead`. */
  readonly replica: Replica<Semantics.Store, Semantics.Command, Semantics.Result>
}

/**
 * @example
 * ```ts
 * import { Effect, Schedule } from "effect"
 * import { KeyValue } from "synod"
 *
 * const untilAnswered = <A, E extends { readonly _tag: string }>(call: Effect.Effect<A, E>) =>
 *   Effect.retry(call, { while: (error) => error._tag !== "LeaseNotFound", schedule: Schedule.spaced("1 second") })
 *
 * // announces a worker: the key is deleted ten seconds after the last renewal
 * const announce = Effect.gen(function*() {
 *   const { leases, transact } = yield* KeyValue.KeyValue
 *   const { lease } = yield* leases.grant("10 seconds")
 *   yield* untilAnswered(transact({ success: [{ _tag: "Put", key: "workers/a", value: "ready", lease }] }))
 *   yield* Effect.repeat(untilAnswered(leases.keepAlive(lease)), Schedule.spaced("3 seconds"))
 * }).pipe(Effect.retry(Schedule.spaced("1 second"))) // if the lease ends during an outage, begin with a new one
 * ```
 *
 * @since 0.1.0
 * @category tags
 */
export class KeyValue extends Context.Service<KeyValue, KeyValueService>()("synod/KeyValue") {
  /** The machine of the store. */
  static readonly machine = machine("key-value", definition)
  /** The store over an algorithm. */
  static readonly layer: Layer.Layer<KeyValue, StartError, Consensus> = onEach(
    Consensus,
    Layer.effect(
      KeyValue,
      Effect.gen(function*() {
        const consensus = yield* Consensus
        const replica = yield* consensus.replicate(KeyValue.machine)
        yield* Microtask.forkScoped(expire(replica))
        const listing = new KeyListing(replica.read)
        yield* Effect.addFinalizer(() => Effect.sync(() => listing.end()))
        return { ...make(replica), list: listing.list }
      })
    )
  )
}

/**
 * The store over an algorithm, such as `Raft.layer`.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { DistributedLock, KeyValue, Raft } from "synod"
 *
 * // several services can share one consensus layer
 * const services = Layer.merge(KeyValue.layer, DistributedLock.layer()).pipe(
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a", "b", "c"] }))
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = KeyValue.layer

/**
 * Reads a key. Returns `None` if the store does not have it. Fails with `Unavailable` if the read was not served within
 * the deadline.
 *
 * @example
 * ```ts
 * import { KeyValue } from "synod"
 *
 * KeyValue.get("colour") // sees every write that was answered before, at any node
 * KeyValue.get("colour", { level: "stale" }) // reads the copy of this node at once
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const get = (...args: Parameters<KeyValueService["get"]>) =>
  Effect.flatMap(KeyValue, (store) => store.get(...args))

/**
 * Writes a key. Returns when the write is committed. Fails with `Unavailable` if nothing was written, and with
 * `OutcomeUnknown` if it may have been written.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue } from "synod"
 *
 * const program = KeyValue.put("colour", "blue", { timeout: "1 second" }).pipe(
 *   Effect.catchTags({
 *     Unavailable: ({ message }) => Effect.logWarning(`not written: ${message}`),
 *     OutcomeUnknown: () => Effect.logWarning("perhaps written: read the key to find out")
 *   })
 * )
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const put = (...args: Parameters<KeyValueService["put"]>) =>
  Effect.flatMap(KeyValue, (store) => store.put(...args))

/**
 * Writes a value if the present one is the expected one. `null` expects an absent key.
 *
 * @example
 * ```ts
 * import { KeyValue } from "synod"
 *
 * const program = KeyValue.compareAndSet("colour", "blue", "red") // writes "red" only if the value is "blue"
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const compareAndSet = (...args: Parameters<KeyValueService["compareAndSet"]>) =>
  Effect.flatMap(KeyValue, (store) => store.compareAndSet(...args))

/**
 * Lists all keys with a prefix, or a page of them if you give a `limit`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const first = yield* KeyValue.list("users/", { limit: 100 })
 *   if (!first.more) return first.entries
 *   const after = first.entries.at(-1)?.key
 *   const second = yield* KeyValue.list("users/", { limit: 100, after, revision: first.revision })
 *   return [...first.entries, ...second.entries]
 * })
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const list = (...args: Parameters<KeyValueService["list"]>) =>
  Effect.flatMap(KeyValue, (store) => store.list(...args))

/**
 * Watches a key, or all keys with a prefix.
 *
 * @example
 * ```ts
 * import { Console, Effect, Schedule, Stream } from "effect"
 * import { KeyValue } from "synod"
 *
 * const follow = Effect.gen(function*() {
 *   const { entries, revision } = yield* KeyValue.list("users/")
 *   yield* Console.log(entries)
 *   yield* Stream.runForEach(KeyValue.watch({ prefix: "users/", from: revision + 1 }), Console.log)
 * }).pipe(Effect.retry(Schedule.spaced("1 second"))) // lists the keys again after `Unavailable` or `Compacted`
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const watch = (options?: WatchOptions): Stream.Stream<Change, Compacted | Unavailable, KeyValue> =>
  Stream.unwrap(Effect.map(KeyValue, (store) => store.watch(options)))

/**
 * Returns a key with its value and its revisions, or `None` if the store does not have it.
 *
 * @example
 * ```ts
 * import { Effect, Option } from "effect"
 * import { KeyValue } from "synod"
 *
 * // writes the text only if nobody has changed the key since it was read
 * const edit = (key: string, change: (text: string) => string) =>
 *   Effect.gen(function*() {
 *     const { modRevision = 0, value } = Option.getOrThrow(yield* KeyValue.entry(key))
 *     const { succeeded } = yield* KeyValue.transact({
 *       compare: [{ key, target: "modRevision", value: modRevision }],
 *       success: [{ _tag: "Put", key, value: change(value) }]
 *     })
 *     return succeeded
 *   })
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const entry = (...args: Parameters<KeyValueService["entry"]>) =>
  Effect.flatMap(KeyValue, (store) => store.entry(...args))

/**
 * Compares several keys, and then reads and writes several keys, as one command.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue } from "synod"
 *
 * // moves a value to another key, unless the other key is there already
 * const program = Effect.gen(function*() {
 *   const { succeeded } = yield* KeyValue.transact({
 *     compare: [{ key: "a", target: "value", value: "1" }, { key: "b", target: "version", value: 0 }],
 *     success: [{ _tag: "Delete", key: "a" }, { _tag: "Put", key: "b", value: "1" }]
 *   })
 *   return succeeded
 * })
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
const transactHere = (...args: Parameters<KeyValueService["transact"]>) =>
  Effect.flatMap(KeyValue, (store) => store.transact(...args))

export { transactHere as transact }

/**
 * Deletes a key. Returns whether the store had it.
 *
 * @example
 * ```ts
 * import { KeyValue } from "synod"
 *
 * const program = KeyValue.delete("colour")
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
const remove = (...args: Parameters<KeyValueService["delete"]>) =>
  Effect.flatMap(KeyValue, (store) => store.delete(...args))

export { remove as delete }

/**
 * Creates the store on a replica of its machine. Unlike `layer`, it does not end expired leases.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue, ReplicatedStateMachine } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const consensus = yield* ReplicatedStateMachine.Consensus
 *   const store = KeyValue.make(yield* consensus.replicate(KeyValue.KeyValue.machine))
 *   yield* store.put("colour", "blue")
 * })
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const make = (replica: KeyValueService["replica"]): KeyValueService => ({
  get: (key, options) => replica.read((store) => Option.fromNullishOr(store.get(key)), briefly(options)),
  put: (key, value, options) => Effect.asVoid(replica.propose({ _tag: "Put", key, value }, options)),
  delete: (key, options) => Effect.map(replica.propose({ _tag: "Delete", key }, options), (result) => result.applied),
  compareAndSet: (key, expected, value, options) =>
    Effect.map(
      replica.propose({ _tag: "CompareAndSet", key, from: expected ?? undefined, to: value }, options),
      (result) => ({ written: result.applied, found: Option.fromNullishOr(result.previous) })
    ),
  entry: (key, options) => replica.read((store) => Option.fromNullishOr(entryOf(store, key)), briefly(options)),
  getBytes: (key, options) =>
    replica.read((store) => Option.map(Option.fromNullishOr(entryOf(store, key)), contentOf), briefly(options)),
  putBytes: (key, content, options) => transact(replica, { success: [operationOf(key, content)] }, options),
  leases: leasesOf(replica),
  transact: (transaction, options) => transact(replica, transaction, options),
  list: new KeyListing(replica.read).list,
  watch: (options) => watchKeys(replica, options),
  replica
})
