/** The interface of a shared log. */
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { LogCompacted, LogError, LogOutcomeUnknown, LogRefused } from "../../SharedLogError.js"

/**
 * The result of an append.
 *
 * @since 0.2.0
 * @category models
 */
export interface Appended {
  /** One position for each entry. */
  readonly positions: ReadonlyArray<number>
  /**
   * The position before the first of `positions`. There is no other entry between them, so a reader that has seen the
   * log up to here need not read its own entries. Undefined if the engine does not report it.
   */
  readonly previous: number | undefined
}

/**
 * An entry of the log.
 *
 * @since 0.2.0
 * @category models
 */
export interface Entry {
  readonly position: number
  readonly data: Uint8Array
}

/**
 * A part of the log: all entries after the requested position, and up to `through`.
 *
 * @since 0.2.0
 * @category models
 */
export interface Page {
  readonly entries: ReadonlyArray<Entry>
  /**
   * The position after which the next page starts. It may be higher than that of the last entry, because positions have
   * gaps.
   */
  readonly through: number
}

/**
 * A state that replaces all entries up to its position.
 *
 * @since 0.2.0
 * @category models
 */
export interface Snapshot<out E> {
  readonly position: number
  /** The bytes, in pieces of at most `Limits.pieceBytes`. */
  readonly pieces: Stream.Stream<Uint8Array, E>
}

/**
 * A leadership. It ends when its Scope closes, or when the engine cannot be reached for too long.
 *
 * @since 0.2.0
 * @category models
 */
export interface Leadership {
  /** Higher than the term of every earlier leader, so it can serve as a fencing token. */
  readonly term: number
  /** Completes when the leadership is lost, and not when its Scope closes. */
  readonly lost: Effect.Effect<void>
}

/**
 * The limits of a request.
 *
 * @since 0.2.0
 * @category models
 */
export interface Limits {
  /** Maximum size of all entries of one `append`, in bytes. */
  readonly appendBytes: number
  /** Maximum number of entries of one `append`. */
  readonly appendEntries: number
  /** Maximum size of one piece of a snapshot, in bytes. */
  readonly pieceBytes: number
}

/**
 * An open log. Its operations may run concurrently, and the engine orders concurrent appends.
 *
 * @since 0.2.0
 * @category models
 */
export interface Log {
  readonly name: string
  readonly limits: Limits
  /** Appends the entries together, in this order. Appending none is a defect. */
  readonly append: (entries: ReadonlyArray<Uint8Array>) => Effect.Effect<Appended, LogError | LogOutcomeUnknown>
  /**
   * Returns the present end of the log (linearizable), or 0 if nothing was ever appended. It may be higher than the
   * position of the last entry.
   */
  readonly head: Effect.Effect<number, LogError>
  /**
   * Reads at most `limit` entries after a position. The log starts after position 0. The page is empty if there are no
   * more entries.
   */
  readonly read: (after: number, limit: number) => Effect.Effect<Page, LogError | LogCompacted>
  /**
   * The positions that the log has reached. It is only a hint: an element may be lost, repeated or late, so a reader
   * must also poll the log.
   */
  readonly news: Stream.Stream<number>
  /**
   * Waits until this candidate leads, also while the engine is unavailable. The leadership is held while the Scope is
   * open.
   */
  readonly campaign: (candidate: string) => Effect.Effect<Leadership, LogRefused, Scope.Scope>
  readonly snapshot: {
    /**
     * Saves a snapshot, which replaces the one before once it is complete. Has no effect if there is one with the same
     * or a higher position.
     */
    readonly save: <E>(snapshot: Snapshot<E>) => Effect.Effect<void, LogError | E>
    /**
     * The newest snapshot. Its pieces fail with `LogCompacted` if a newer one has replaced it meanwhile; then load
     * again. They fail with `LogRefused` (`Damaged`) if the engine has lost one of them.
     */
    readonly load: Effect.Effect<Option.Option<Snapshot<LogError | LogCompacted>>, LogError>
  }
  /**
   * Removes the entries up to a position, which the newest snapshot must cover. Readers that still need them fail with
   * `LogCompacted`.
   */
  readonly compact: (through: number) => Effect.Effect<void, LogError>
}

/**
 * @since 0.2.0
 * @category models
 */
export interface SharedLogService {
  /** The engine, for messages to people: "PostgreSQL", "etcd". */
  readonly engine: string
  /** Opens the log of this name, which begins empty. Fails with `LogRefused` if the engine cannot keep it. */
  readonly open: (name: string) => Effect.Effect<Log, LogError, Scope.Scope>
}
