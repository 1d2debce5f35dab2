/** A machine as replicas run it. */
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Codec } from "../../../../network/Codec.js"
import type { Journal } from "../../../../storage/Storage.js"
import { type OpenError, StorageFailed } from "../../../../storage/StorageError.js"
import type { BackupRule } from "../../../internal/backup.js"
import type { CatchUp, Sizes } from "../../ReplicaStatus.js"
import type { Results } from "./batch.js"
import { StateDamaged } from "./disk/damage.js"
import type { DiskExchange } from "./disk/exchange.js"
import type { Making } from "./snapshot/writer.js"

/** What the parts of a replica use of its states on disk. */
export interface Disk<S> {
  /** Opens the states of a journal. A damaged one fails with `StateDamaged` when it is used. */
  readonly open: (journal: Journal, node: string, isReadOnly?: boolean) => Effect.Effect<void, OpenError, Scope.Scope>
  /** Fails if the state with which the node has started cannot be used. */
  readonly check: (state: S | undefined) => Effect.Effect<void, OpenError>
  /** Sets what is called when the state of the node finds damage, before the read or the command throws. */
  readonly onDamage: (listener: (damage: StateDamaged) => void) => void
  /** A `Scrub` of the state of the node. A damaged state stays in use unless it can be replaced. */
  readonly scrub: (isReplaceable: () => boolean) => AsyncGenerator<number, void>
  /** Returns why a state cannot be used, if that is known. */
  readonly damageOf: (state: S) => StateDamaged | undefined
  /** Closes a state and moves its folder away. Returns the new path, unless the state was missing. */
  readonly setAside: (state: S) => Effect.Effect<string | undefined, StorageFailed>
  /** Called with the state of the node after each batch of steps. */
  readonly see: (state: S) => void
  /** Executes the `size` commands of the entry at `index`, unless the state has them. */
  readonly execute: <R>(
    state: S,
    index: number,
    size: number,
    codec: Codec<Results<R>>,
    run: () => Results<R>
  ) => Results<R>
  /** Reports the state of the node as damaged, although it can be read. */
  readonly reject: (reason: string) => StateDamaged
  /** Runs the migration at `index`, unless the state has it. */
  readonly migrate: <R>(state: S, index: number, codec: Codec<Results<R>>, run: () => void) => void
  /**
   * Returns the digest that the data had after the migration at `index`, if it was noted. `isCopied` says that another member has
   * run that migration.
   */
  readonly migrated: (state: S, index: number) => { readonly digest: string; readonly isCopied: boolean } | undefined
  /**
   * Returns the state for the mark at `index`, whose digest later commands do not change. `undefined` if the state
   * already has later commands.
   */
  readonly marked: (state: S, index: number) => S | undefined
  /** Returns the log index of the last entry that a state has. After a crash it may be above the applied one. */
  readonly position: (state: S) => number
  /** Runs changes of a state, and takes them back. */
  readonly rehearse: (state: S, change: () => void) => void
  /** Copies a state for a backup. `undefined` if only the engine of the application could restore it. */
  readonly copy: (state: S) => { readonly pieces: Iterable<Uint8Array>; readonly close: () => void } | undefined
  /** Whether the digest of a state covers its data. */
  readonly hasDigest: () => boolean
  /** Whether a state descends from a copy of rows without checksums, and no comparison has confirmed it since. */
  readonly isUnverified: (state: S) => boolean
  /** A comparison has confirmed this state. */
  readonly confirm: (state: S) => void
  /** Makes everything durable that was executed so far. A snapshot names the state only afterwards. */
  readonly flush: Effect.Effect<void, StorageFailed>
  /** The initial state was filled from a backup. Makes it durable, as the state after the first log entry. */
  readonly restored: Effect.Effect<void, StorageFailed>
  /** Whether the node has started with this usable state, and has found others: replaced ones, or unfinished copies. */
  readonly hasRemains: (state: S) => boolean
  /** Deletes these other states. */
  readonly deleteRemains: (state: S) => Effect.Effect<void, StorageFailed>
  /** The snapshot up to `index` is durable. Deletes what only earlier ones need. */
  readonly kept: (index: number) => Effect.Effect<void, StorageFailed>
  /** Receives the state that the snapshot of another node up to `index` names. */
  readonly receive: (named: S, from: NodeId, index: number) => Making<Received<S>>
  /** The state was installed. Returns how to delete the others. */
  readonly installed: (state: S) => Effect.Effect<void, StorageFailed>
  /** Takes a message of another member. Returns false if it is not about states on disk. */
  readonly received: (from: NodeId, message: unknown) => boolean
  readonly progress: () => CatchUp | undefined
  /** The most bytes that another member has read of a present copy of this state. */
  readonly copiedBytes: () => number
  /** The size of the state. Only the disk limits it. */
  readonly sizes: () => Pick<Sizes, "state">
  /** `messageBytes` is the maximum size of the content of a message. */
  readonly connect: (links: DiskExchange["links"], messageBytes?: number) => void
  /** Called when a lifetime of the node has ended. */
  readonly forget: () => void
}

/** A state that was received. */
export interface Received<S> {
  readonly state: S
  /** Deletes the state if it was not installed. */
  readonly release: () => void
}

/** A machine whose types are known only to the functions of its migration. */
export type Untyped = Machine<unknown, unknown, unknown>

/** A migration as a machine keeps it. */
export interface Step {
  readonly from: Untyped
  readonly state: (state: unknown) => unknown
  readonly command?: ((command: unknown) => unknown) | undefined
  readonly result?: ((result: unknown) => unknown) | undefined
  /** For a state that changes in place: runs `change`, and undoes it. */
  readonly rehearse?: ((state: unknown, change: () => void) => void) | undefined
}

/**
 * A definition with its codecs and its name, which is the name of its channel on the network.
 *
 * @since 0.1.0
 * @category models
 */
export interface Machine<S, C, R> {
  readonly name: string
  readonly initial: S
  /** @internal */
  readonly isInitialFixed?: boolean | undefined
  /**
   * The text of the application's `apply`.
   *
   * @internal
   */
  readonly source?: string | undefined
  /** @internal */
  readonly backup?: BackupRule<S> | undefined
  /** Defaults to 1. */
  readonly version?: number | undefined
  /** Defaults to 1. */
  readonly minVersion?: number | undefined
  /** @internal */
  readonly migration?: Step | undefined
  /** `version` defaults to the latest one. */
  readonly apply: (state: S, command: C, version?: number, revision?: number) => readonly [S, R]
  readonly applyAll?:
    | ((
      state: S,
      commands: ReadonlyArray<C>,
      version?: number,
      revision?: number,
      series?: object
    ) => readonly [S, ReadonlyArray<R>])
    | undefined
  readonly growth?: ((state: S, command: C) => number) | undefined
  readonly isGrowthVague?: boolean | undefined
  readonly command: Codec<C>
  readonly result: Codec<R>
  readonly state: Codec<S>
  /**
   * Set if the state is on disk (`DiskState`).
   *
   * @internal
   */
  readonly disk?: Disk<S> | undefined
}
