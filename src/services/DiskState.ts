/**
 * States that live on disk. Such a state may be larger than the memory, and a restart does not read it.
 *
 * Guarantee: the same as for states in memory (`ReplicatedStateMachine`). The state, the position in the log and the
 * results that clients may ask for again are changed in one write transaction. So a crash at any point neither repeats
 * nor loses a command.
 * Model: Raft and Multi-Paxos, over a storage with files. All members of a cluster keep their state in this way.
 *
 * `DiskMap.engine` stores strings by key. Another database becomes an `Engine` by the functions of `OpenState`.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import * as DiskMap from "synod/services/DiskMap"
 * import * as DiskState from "synod/services/DiskState"
 *
 * class Accounts extends DiskState.Tag<Accounts>()("Accounts", {
 *   engine: DiskMap.engine,
 *   command: Schema.Struct({ from: Schema.String, to: Schema.String, amount: Schema.Int }),
 *   result: Schema.Boolean,
 *   apply: (accounts, { amount, from, to }) => {
 *     const balance = (name: string) => Number(accounts.get(name) ?? 100)
 *     if (balance(from) < amount) return false
 *     accounts.set(from, String(balance(from) - amount))
 *     accounts.set(to, String(balance(to) + amount))
 *     return true
 *   }
 * }) {}
 *
 * const program = Effect.gen(function*() {
 *   const accounts = yield* Accounts
 *   yield* accounts.propose({ from: "ada", to: "alan", amount: 30 })
 *   return yield* accounts.read((balances) => balances.get("alan")) // "130"
 * })
 * ```
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type { OpenError, StorageCorrupt, StorageFailed } from "../storage/StorageError.js"
import type { Held } from "./internal/replica/disk/host.js"
import { diskMachine } from "./internal/replica/disk/machine.js"
import type { ConsensusService, Replica, StartError } from "./ReplicatedStateMachine.js"
import { Consensus } from "./ReplicatedStateMachine.js"
import type { Shape } from "./StateMachine.js"

/**
 * An open state. Its functions are called on the event loop, one at a time.
 *
 * @since 0.1.0
 * @category models
 */
export interface OpenState<out T> {
  /** The data, with every change so far. Commands change them during `write`. */
  readonly data: T
  /**
   * Runs a write transaction. If `change` throws, the transaction changes nothing, and the error is thrown again. A
   * transaction within another one is a part of it, and can fail alone.
   *
   * A transaction need not be durable when the function returns. A crash may lose the latest transactions, but no
   * earlier one.
   */
  readonly write: <A>(change: () => A) => A
  /** Reads a note: a small value that the replica keeps with the data. */
  readonly note: (name: string) => Uint8Array | undefined
  /** Changes a note during `write`, as a part of the transaction. `undefined` removes it. */
  readonly setNote: (name: string, value: Uint8Array | undefined) => void
  /** Returns the approximate size of the data on disk. */
  readonly bytes: () => number
  /** Makes all transactions so far durable. */
  readonly flush: Effect.Effect<void, StorageFailed>
  /**
   * Copies the data and the notes as they are at the time of the call, in pieces of about 256 KiB. Later transactions
   * do not change the copy. The caller ends the iterator if it does not need all pieces.
   */
  readonly copy: () => IterableIterator<Uint8Array>
  /** Adds a piece of a copy to a state that was empty before the first piece. */
  readonly add: (piece: Uint8Array) => Effect.Effect<void, StorageFailed>
  /**
   * Returns a digest of the data, without the notes. Equal data have equal digests, whatever changes led to them. It
   * must follow the changes, and not read all data. With it, the replicas are compared, and so is each copy. Optional.
   */
  readonly digest?: (() => string) | undefined
  /**
   * Sets the function to call when a read finds damage. That read then throws the error, and so do all later reads and
   * writes. Optional.
   */
  readonly onDamage?: ((listener: (damage: StorageCorrupt) => void) => void) | undefined
}

/**
 * Opens states. `folder` exists, and no other process uses it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Engine<out T> {
  readonly open: (folder: string) => Effect.Effect<OpenState<T>, OpenError, Scope.Scope>
}

/**
 * A state machine whose state is on disk. `apply` changes the data in place, and returns the result. It decides by its
 * arguments alone. If it throws, the data do not change, and the error is the result (`ApplyFailed`).
 *
 * @since 0.1.0
 * @category models
 */
export interface Definition<T, C, R, CI, RI, C0 = never, R0 = never, CI0 = never, RI0 = never> {
  readonly engine: Engine<T>
  readonly command: Shape<C, CI>
  readonly result: Shape<R, RI>
  /** As in `ReplicatedStateMachine.Definition`. Defaults to 1. */
  readonly version?: number | undefined
  /**
   * Converts the data of an earlier machine, as in `ReplicatedStateMachine.Migration`. `state` changes them in place, in
   * one transaction. Until it has run, this node serves no reads.
   */
  readonly migration?: {
    readonly from: EarlierDefinition<NoInfer<T>, C0, R0, CI0, RI0>
    readonly state: (data: NoInfer<T>) => void
    readonly command?: ((command: NoInfer<C0>) => NoInfer<C>) | undefined
    readonly result?: ((result: NoInfer<R0>) => NoInfer<R>) | undefined
  } | undefined
  readonly apply: (data: NoInfer<T>, command: NoInfer<C>, version: number, revision: number) => NoInfer<R>
}

/** A definition with any migration of its own. */
interface EarlierDefinition<T, C, R, CI, RI> extends Omit<Definition<T, C, R, CI, RI>, "migration"> {
  readonly migration?: object | undefined
}

/**
 * The class that `Tag` returns: a `Context.Tag` with its layer.
 *
 * @since 0.1.0
 * @category models
 */
export interface TagClass<Self, Name extends string, T, C, R> extends Context.TagClass<Self, Name, Replica<T, C, R>> {
  /** Starts the replica of this node, on Raft or Multi-Paxos. */
  readonly layer: Layer.Layer<Self, StartError, Consensus>
}

/**
 * Creates a tag for the replicas of a machine, with its layer.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import * as DiskMap from "synod/services/DiskMap"
 * import * as DiskState from "synod/services/DiskState"
 *
 * // version 2 also counts the names; it is in force once every voter knows it
 * class Names extends DiskState.Tag<Names>()("Names", {
 *   engine: DiskMap.engine,
 *   command: Schema.String,
 *   result: Schema.Int,
 *   version: 2,
 *   apply: (names, name, version) => {
 *     names.set(name, "")
 *     return version >= 2 ? names.size : 0
 *   }
 * }) {}
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const Tag =
  <Self>() =>
  <const Name extends string, T, C, const R, CI, RI, C0 = never, R0 = never, CI0 = never, RI0 = never>(
    name: Name,
    definition: Definition<T, C, R, CI, RI, C0, R0, CI0, RI0>
  ): TagClass<Self, Name, T, C, R> => {
    const tag = Context.Tag(name)<Self, Replica<T, C, R>>()
    const layer = Layer.scoped(tag, Effect.flatMap(Consensus, (consensus) => replicate(consensus, name, definition)))
    return Object.assign(tag, { layer })
  }

/**
 * Starts the replica of a machine at this node. `name` is the name of its channel on the network. The data that a read
 * receives are those of the moment: copy what you need from them.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { ReplicatedStateMachine } from "synod"
 * import * as DiskMap from "synod/services/DiskMap"
 * import * as DiskState from "synod/services/DiskState"
 *
 * // one machine for each tenant, whose names are known at run time
 * const notesOf = (tenant: string) =>
 *   Effect.flatMap(ReplicatedStateMachine.Consensus, (consensus) =>
 *     DiskState.replicate(consensus, `notes of ${tenant}`, {
 *       engine: DiskMap.engine,
 *       command: Schema.Struct({ title: Schema.String, text: Schema.String }),
 *       result: Schema.Void,
 *       apply: (notes, { text, title }) => notes.set(title, text)
 *     }))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const replicate = <T, C, const R, CI, RI, C0 = never, R0 = never, CI0 = never, RI0 = never>(
  consensus: ConsensusService,
  name: string,
  definition: Definition<T, C, R, CI, RI, C0, R0, CI0, RI0>
): Effect.Effect<Replica<T, C, R>, StartError, Scope.Scope> =>
  Effect.map(consensus.replicate(diskMachine(name, definition)), (replica): Replica<T, C, R> => ({
    ...replica,
    read: (f, options) => replica.read(dataOf(f), options),
    unsafeRead: (f, onDone, level, timeoutMillis) => replica.unsafeRead(dataOf(f), onDone, level, timeoutMillis)
  }))

const dataOf = <T, A>(f: (data: T, revision: number) => A) => (held: Held<T>, revision: number): A =>
  f(held.data, revision)
