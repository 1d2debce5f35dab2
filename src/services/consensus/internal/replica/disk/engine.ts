/** What an engine of states on disk provides, and the definition of a machine on it. */
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Scrub } from "../../../../../storage/internal/Salvage.js"
import type { OpenError, StorageCorrupt, StorageFailed } from "../../../../../storage/StorageError.js"
import type { Shape } from "../shape.js"

/**
 * An open state. Its functions are called on the event loop, one at a time.
 *
 * @since 0.2.0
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
  /**
   * Throws `StorageCorrupt`, and leaves the state usable.
   *
   * @internal
   */
  readonly scrub?: Scrub | undefined
  /** @internal */
  readonly isDiskMap?: boolean | undefined
}

/**
 * Opens states. `folder` exists, and no other process uses it.
 *
 * @since 0.2.0
 * @category models
 */
export interface Engine<out T> {
  readonly open: (folder: string) => Effect.Effect<OpenState<T>, OpenError, Scope.Scope>
}

/**
 * A state machine whose state is on disk. `apply` changes the data in place, and returns the result. It decides by its
 * arguments alone. If it throws, the data do not change, and the error is the result (`ApplyFailed`).
 *
 * @since 0.2.0
 * @category models
 */
export interface Definition<T, C, R, CI, RI, C0 = never, R0 = never, CI0 = never, RI0 = never> {
  readonly engine: Engine<T>
  /** @internal */
  readonly backup?: { readonly _tag: "KeyValue" } | undefined
  readonly command: Shape<C, CI>
  readonly result: Shape<R, RI>
  /** As in `ReplicatedStateMachine.Definition`. Defaults to 1. */
  readonly version?: number | undefined
  /** As in `ReplicatedStateMachine.Definition`. Defaults to 1. */
  readonly minVersion?: number | undefined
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
