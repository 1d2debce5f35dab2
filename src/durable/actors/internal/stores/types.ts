/** The interface of the stores of durable actors. `ActorStore` exports its tag. */
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Services } from "../../../../cluster/internal/Services.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { NetworkService } from "../../../../network/Network.js"
import type { Timeline } from "../../../../postgres/timeline.js"
import type { Batch, Claim, Table, Verdict, View, Write } from "../../../../protocols/durable-actors/Rows.js"

/**
 * A call of a store has failed. A write may have taken effect, or may still do so.
 *
 * @since 0.3.0
 * @category errors
 */
export class ActorStoreError extends Data.TaggedError("ActorStoreError")<{
  /** What went wrong, and what a person can do about it. */
  readonly detail: string
}> {
  override get message(): string {
    return `the store of the actors has failed: ${this.detail}`
  }
}

export interface RowKey {
  readonly table: Table
  readonly partition: number
  readonly key: string
}

/** It sorts after each key. */
export const afterAllKeys = "\x7f"

/** The first `limit` rows whose keys lie between `after` and `before`. Both are excluded. */
export interface Range {
  readonly table: Table
  readonly partition: number
  /** "" begins with the first row. */
  readonly after: string
  /** Undefined ends with the last row. */
  readonly before: string | undefined
  readonly limit: number
  /** The page has the last `limit` rows of the range, in descending order. */
  readonly isReversed?: boolean | undefined
}

/** Rows in the order of their range. A store may return fewer than the limit, but at least one if there is one. */
export interface Page {
  readonly rows: ReadonlyArray<readonly [key: string, value: Uint8Array]>
  /** False only if the range has no further row. */
  readonly hasMore: boolean
}

/** How much of its maximum a store has used. */
export interface Usage {
  readonly bytes: number
  readonly maxBytes: number
  /** Whether a further row has no room now, or the batch that was refused last. Only a verdict is certain. */
  readonly isFull: boolean
  /** Estimated bytes of each table that has rows. A store may leave all out while it is less than 70 % full. */
  readonly tables: Partial<Record<Table, number>>
}

/** One moment of all partitions. It takes one scan at a time, in ascending order. */
export interface Snapshot extends Pick<ActorStoreService, "scan"> {
  readonly view: View<Uint8Array>
}

/** A call has reached another server than the one given to `bindTo`. */
export class ServerChanged extends ActorStoreError {
  constructor() {
    super({ detail: "PostgreSQL: the server has restarted or has a new timeline, so this node checks it first" })
  }
}

/**
 * - `latest`: it has all that was confirmed before it began.
 * - `stale`: it has all that one replica holds in its state and its log, and needs no majority.
 */
export type SnapshotLevel = "latest" | "stale"

/**
 * The store, as one node reaches it. Each call ends within a few seconds, but a read goes on while its rows arrive. The
 * caller repeats one that has failed. The rows of one read may be those of different moments.
 *
 * `coordinate` and `commit` are linearizable for each partition and for each shared row. `get` and `scan` see at least
 * everything that was durable when a finished `coordinate` or `commit` of this service began, the claims and writes of such a call,
 * and the writes that `commit` has confirmed. Nobody changes the bytes of a value.
 */
export interface ActorStoreService {
  /** This node, and the network on which it reaches the other nodes of this store. */
  readonly node: NodeId
  readonly network: NetworkService
  /** The number of partitions. It never changes. */
  readonly partitions: number
  /** Maximum size of the arguments of `commit` and `coordinate`: keys, values and `overheadBytes`. */
  readonly maxCommitBytes: number
  /** True only if no other node can use the store while this service is open. */
  readonly isExclusive?: boolean
  /** True for the folder of a single node, which no other node can reach before this one has stopped. */
  readonly isSingle?: boolean
  /**
   * Whether transactions may give `commit` foreign writes. Otherwise they take the chain.
   *
   * @internal
   */
  readonly takesForeignWrites?: () => boolean
  /**
   * True if `get` and `scan` see the commits of all nodes at once.
   *
   * @internal
   */
  readonly readsLatest?: boolean
  /** The name of the Raft cluster of an `ActorNode`. Its backups record it. */
  readonly cluster?: string
  /**
   * The services of the node of an `ActorNode`. Its backups name those that they do not hold.
   *
   * @internal
   */
  readonly services?: Services
  /**
   * The timeline of the server that has returned this view. Only a store whose servers can fork has it.
   *
   * @internal
   */
  readonly timelineOf?: (view: View<Uint8Array>) => Timeline | undefined
  /**
   * From now on, reads and writes fail on any other server, because a pool can have connections to several. Only a
   * `coordinate` that changes nothing still runs anywhere. `undefined` ends that.
   *
   * @internal
   */
  readonly bindTo?: (server: Timeline | undefined) => void
  /** It is cheap. A store without a maximum lacks it, or gives `undefined`, as does one that cannot tell now. */
  readonly usage?: Effect.Effect<Usage | undefined, ActorStoreError>
  /** The bytes of each table, at a cost that does not grow with the rows. A store that cannot tell lacks it. */
  readonly sizes?: Effect.Effect<Usage["tables"], ActorStoreError>
  /** Only a store that SQL can read has it. It creates what shows the JSON of rows, unless that exists. */
  readonly prepareJson?: Effect.Effect<void, ActorStoreError>
  /** Writes rows of the shared tables, applies the claims, and returns the view after that. A full store accepts it. */
  readonly coordinate: (
    writes: ReadonlyArray<Write<Uint8Array>>,
    claims: ReadonlyArray<Claim>
  ) => Effect.Effect<View<Uint8Array>, ActorStoreError>
  /**
   * Applies batches of different partitions, and returns the verdict on each. A full store accepts a batch that does
   * not make it grow. The tables `answers` and `counters` do not count for this. A store that can be replaced
   * under this node fences the batches unless it has the `identity` (see `lineage.ts`), which defaults to 0.
   */
  readonly commit: (
    batches: ReadonlyArray<Batch<Uint8Array>>,
    identity?: number
  ) => Effect.Effect<ReadonlyArray<Verdict>, ActorStoreError>
  readonly get: (keys: ReadonlyArray<RowKey>) => Effect.Effect<ReadonlyArray<Uint8Array | undefined>, ActorStoreError>
  readonly scan: (ranges: ReadonlyArray<Range>) => Effect.Effect<ReadonlyArray<Page>, ActorStoreError>
  /** Writers do not wait for it. `snapshots.ts` has its limits. */
  readonly snapshot: (level: SnapshotLevel) => Effect.Effect<Snapshot, ActorStoreError, Scope.Scope>
}

/**
 * The store of durable actors. Its members are internal: use one of the layers.
 *
 * @since 0.3.0
 * @category tags
 */
export class ActorStore extends Context.Service<ActorStore, ActorStoreService>()("synod/ActorStore") {}
