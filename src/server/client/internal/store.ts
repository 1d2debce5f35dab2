/**
 * The store over HTTP. Small operations share requests (`Pipeline`).
 *
 * @internal
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Base64 from "effect/encoding/Base64"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Change, Leased, Listed, Transacted } from "../../../cluster/contract/keys.js"
import { Transaction } from "../../../cluster/contract/keys.js"
import type { Level } from "../../../cluster/contract/terms.js"
import { wholeListing } from "../../../fibers/wholeListing.js"
import type {
  BadRequest,
  Compacted,
  Forbidden,
  LeaseNotFound,
  LockLost,
  ReadError,
  Unauthorized,
  WriteError
} from "../ClientError.js"
import * as check from "./arguments.js"
import { type Asked, type Done, withTag } from "./batch.js"
import { invalid, onlyRead } from "./failures.js"
import * as fencing from "./fencing.js"
import { grant, renewalMillis, secondsOf } from "./lease.js"
import { type Members, requestMillis } from "./members.js"
import type { Kind, Pipeline } from "./pipeline.js"
import { reading, writing } from "./pipeline.js"
import type { WatchOptions } from "./watch.js"
import { watch } from "./watch.js"

/**
 * A key with its value, and with its revisions if the store keeps them: from its first transaction, lease or lock on.
 */
export type Entry = typeof Listed.Type["entries"][number]

export interface ReadOptions {
  /** `linearizable` (default), or `stale` and `sequential` for the state of the member that answers. */
  readonly level?: typeof Level.Type | undefined
}

export interface ListOptions extends ReadOptions {
  /** The largest number of entries, up to 10,000. Without it, all keys are returned. */
  readonly limit?: number | undefined
  /** The page starts after this key. Use the last key of the previous page. */
  readonly after?: string | undefined
  /** The revision of the previous page. */
  readonly revision?: number | undefined
}

/** A value as bytes. */
export interface Content {
  readonly bytes: Uint8Array
  readonly contentType?: string | undefined
  /** The lease with which the key ends. */
  readonly lease?: number | undefined
}

/** The outcome of `compareAndSet`: whether the value was written, and the value that the store had before. */
export interface Comparison {
  readonly written: boolean
  readonly found: Option.Option<string>
}

export interface Leases {
  /**
   * Creates a lease of whole seconds. Give its number as `lease` to a `Put`: when the lease ends, the key is deleted.
   */
  readonly grant: (ttl: Duration.Input) => Effect.Effect<Leased, WriteError>
  /** Renews a lease, so that it lasts for its whole time from now on. */
  readonly keepAlive: (lease: number) => Effect.Effect<Leased, LeaseNotFound | WriteError>
  /** Ends a lease, and deletes its keys. */
  readonly revoke: (lease: number) => Effect.Effect<Leased, LeaseNotFound | WriteError>
}

/** In the body of a lock, a write fails with `LockLost` and has no effect once the claim has ended. */
export interface Store {
  readonly get: (key: string, options?: ReadOptions) => Effect.Effect<Option.Option<string>, ReadError>
  readonly put: (key: string, value: string) => Effect.Effect<void, LockLost | WriteError>
  /** Deletes a key. Returns whether the store had it. */
  readonly delete: (key: string) => Effect.Effect<boolean, LockLost | WriteError>
  /** Writes `value` if the present value is `expected`. `null` expects an absent key. */
  readonly compareAndSet: (
    key: string,
    expected: string | null,
    value: string
  ) => Effect.Effect<Comparison, LockLost | WriteError>
  /** Returns a key with its value and its revisions. */
  readonly entry: (key: string, options?: ReadOptions) => Effect.Effect<Option.Option<Entry>, ReadError>
  /** Executes `success` if all comparisons hold, and `failure` otherwise, as one command. */
  readonly transact: (
    transaction: typeof Transaction.Encoded
  ) => Effect.Effect<Transacted, LeaseNotFound | LockLost | WriteError>
  readonly getBytes: (key: string, options?: ReadOptions) => Effect.Effect<Option.Option<Content>, ReadError>
  readonly putBytes: (key: string, content: Content) => Effect.Effect<Transacted, LeaseNotFound | LockLost | WriteError>
  /**
   * Returns all keys with a prefix, in order, or a page of them if you give a `limit`. For the next page,
   * set `after` to the last key, and `revision` to that of the first page. It fails with `Compacted` after a minute,
   * or if another member has to answer. Then start again.
   */
  readonly list: (prefix: string, options?: ListOptions) => Effect.Effect<Listed, Compacted | ReadError>
  /**
   * Emits the changes of a key, or of all keys with a prefix, from a revision or from the next one on. If a member is
   * lost, the stream continues at another one, without missing or repeated changes.
   */
  readonly watch: (
    options?: WatchOptions
  ) => Stream.Stream<typeof Change.Type, BadRequest | Compacted | Forbidden | Unauthorized>
  /** Leases, for keys that are deleted unless their lease is renewed. */
  readonly leases: Leases
}

const readTransaction = Schema.decodeEffect(Transaction, { onExcessProperty: "error" })

/** Each operation with the meaning of its results. */
const entries = reading((done) => Option.fromNullishOr(withTag(done, "Get")?.entry), true)
const values = reading((done) =>
  typeof done === "string" ? Option.some(done) : Option.fromNullishOr(withTag(done, "Get")?.entry?.value)
)
const puts = writing(() => {})
const deletions = writing((done) => done === true || withTag(done, "Delete")?.existed === true)
const comparisons = writing((done): Comparison => {
  const { found = null, written = false } = withTag(done, "CompareAndSet") ?? {}
  return { written, found: Option.fromNullishOr(found) }
})

export const make = (members: Members, pipeline: Pipeline): Store => {
  const read = <A, E>(kind: Kind<A, E>) => (key: string, options?: ReadOptions): Effect.Effect<A, E | BadRequest> => {
    const level = options?.level
    return check.text("key", key) ?? check.level(level) ?? pipeline.execute({ _tag: "Get", key, level }, kind)
  }
  const entry: Store["entry"] = read(entries)
  const send = (transaction: typeof Transaction.Encoded) =>
    members.ask(
      ({ api }) =>
        Effect.flatMap(
          Effect.mapError(readTransaction(transaction), invalid),
          (payload) => api.keys.transact({ payload, urlParams: {} })
        ),
      { isRepeatable: false }
    )
  const transact: Store["transact"] = (transaction) =>
    fencing.choose(members, send(transaction), (fences) =>
      Effect.flatMap(
        Effect.mapError(readTransaction(transaction), invalid),
        (valid) => fencing.transact(send, fences, valid)
      ))
  /** Executes a small write. Under a lock it is a transaction, whose outcome is given the form of a batch. */
  const write = <A, E>(operation: Write, kind: Kind<A, E>) =>
    fencing.choose(
      members,
      pipeline.execute(operation, kind),
      (fences) =>
        fencing.transact(send, fences, transactionOf(operation)).pipe(
          Effect.catchTag("LeaseNotFound", Effect.die), // it names no lease
          Effect.map((transacted) => kind.valueOf(doneOf(operation, transacted)))
        )
    )
  /** A renewal names no time, so each gets the limit of the shortest lease that this client has seen. */
  let renewalLimit = requestMillis
  const noteLease = (leased: Leased): Leased => {
    renewalLimit = Math.min(renewalLimit, renewalMillis(leased.ttl))
    return leased
  }
  const page = (prefix: string, { after, level, limit, revision }: ListOptions): ReturnType<Store["list"]> => {
    const urlParams = {
      prefix,
      ...after !== undefined && { after },
      ...level !== undefined && { level },
      ...limit !== undefined && { limit },
      ...revision !== undefined && { revision }
    }
    return check.inQuery("after", after) ??
      onlyRead(members.ask(({ api }) => api.keys.list({ urlParams }), { isRepeatable: true }))
  }
  return {
    entry,
    transact,
    get: read(values),
    put: (key, value) =>
      check.text("key", key) ?? check.text("value", value) ?? write({ _tag: "Put", key, value }, puts),
    delete: (key) => check.text("key", key) ?? write({ _tag: "Delete", key }, deletions),
    compareAndSet: (key, expected, value) =>
      check.text("key", key) ?? check.textOrNull("expected", expected) ?? check.text("value", value) ??
        write({ _tag: "CompareAndSet", key, expected, value }, comparisons),
    getBytes: (key, options) =>
      Effect.flatMap(
        entry(key, options),
        (found) => check.asBytes(Option.getOrUndefined(found)?.value) ?? Effect.succeed(Option.map(found, contentOf))
      ),
    putBytes: (key, content) =>
      check.bytes(content?.bytes) ?? transact({ success: [{ _tag: "Put", key, ...valueOf(content) }] }),
    list: (prefix, options) =>
      check.text("prefix", prefix) ?? check.inQuery("prefix", prefix) ??
        (options?.limit === undefined
          ? wholeListing((position) => page(prefix, { ...options, ...position }), options ?? {})
          : page(prefix, options)),
    watch: (options) => {
      const refusal = check.inQuery("key", options?.key) ?? check.inQuery("prefix", options?.prefix) ??
        check.revision("from", options?.from)
      return refusal === undefined ? watch(members, options ?? {}) : Stream.fromEffect(refusal)
    },
    leases: {
      grant: (ttl) => Effect.map(grant(members, secondsOf(ttl)), noteLease),
      keepAlive: (lease) =>
        Effect.suspend(() =>
          members.askForChange(({ api }) => api.keys.keepAlive({ path: { lease }, urlParams: {} }), renewalLimit)
        ).pipe(Effect.map(noteLease)),
      revoke: (lease) =>
        members.ask(({ api }) => api.keys.revokeLease({ path: { lease }, urlParams: {} }), { isRepeatable: false })
    }
  }
}

// Small writes as transactions.

type Write = Exclude<Asked, { readonly _tag: "Get" }>

const transactionOf = (write: Write): typeof Transaction.Type => {
  if (write._tag !== "CompareAndSet") return { success: [write] }
  const { expected, key, value } = write
  return {
    compare: [expected === null ? { key, target: "version", value: 0 } : { key, target: "value", value: expected }],
    success: [{ _tag: "Put", key, value }],
    failure: [{ _tag: "Get", key }]
  }
}

const doneOf = (write: Write, { results: [first], succeeded }: Transacted): Done => {
  if (write._tag !== "CompareAndSet") return first?._tag !== "Delete" || first.existed
  const found = succeeded ? write.expected : fencing.entryOf(first)?.value ?? null
  return { _tag: "CompareAndSet", key: write.key, written: succeeded, found }
}

// Values as bytes. The store holds text: bytes that are not UTF-8 are stored in base 64.

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

const textOf = (bytes: Uint8Array): string | undefined => {
  try {
    return strict.decode(bytes)
  } catch {
    return undefined
  }
}

const valueOf = ({ bytes, contentType, lease }: Content) => {
  const text = textOf(bytes)
  return {
    ...lease !== undefined && { lease },
    ...contentType !== undefined && { contentType },
    ...text === undefined
      ? { value: Base64.encode(bytes), encoding: "base64" as const }
      : { value: text }
  }
}

const contentOf = ({ contentType, encoding, lease, value }: Entry): Content => ({
  bytes: encoding === undefined
    ? new TextEncoder().encode(value)
    : Result.getOrElse(Base64.decode(value), () => new Uint8Array()), // the store has encoded it
  contentType,
  lease
})
