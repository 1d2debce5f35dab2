/** The interface of distributed locks, with its options and events. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { Owner } from "../../../protocols/lock/index.js"
import type { Compacted, Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import type { LockError, SessionLost } from "../LockError.js"

/**
 * The options of a request.
 *
 * @since 0.1.0
 * @category models
 */
export interface LockOptions {
  /**
   * The longest time to wait. After it the request has left the queue, or was granted and succeeds. Defaults to no
   * limit. If the session of the node ends, the request continues with a new place in the queue.
   */
  readonly timeout?: Duration.Input | undefined
  /**
   * Defaults to `exclusive`. An exclusive holder may also share the lock. A shared holder that asks for it exclusively
   * gets `LockDeadlock`.
   */
  readonly mode?: "exclusive" | "shared" | undefined
  /** The name of the owner. All callers at a node with the same name are one owner. Defaults to the fiber. */
  readonly owner?: string | undefined
  /** How often one owner may hold the lock at the same time. Defaults to 1,024. */
  readonly maxHolds?: number | undefined
  /**
   * What happens to the body of `withLock` when the session ends: `interrupt` interrupts it, `signal` only completes
   * `grant.lost`. Defaults to `interrupt`.
   */
  readonly onSessionLost?: "interrupt" | "signal" | undefined
  /**
   * With `cohort`, a node passes the lock between its own fibers, in their order, at most this many times. Up to that
   * number of requests may overtake those of other nodes. For exclusive locks only. Defaults to `global`, the order of
   * the log.
   */
  readonly fairness?: "global" | { readonly cohort: number } | undefined
}

/**
 * A lock that is held until its Scope closes.
 *
 * @since 0.1.0
 * @category models
 */
export interface LockGrant {
  readonly name: string
  /** The fencing token: larger than that of every earlier holder of the name. */
  readonly token: bigint
  readonly owner: Owner
  /** How often the owner holds the lock, including this grant. */
  readonly holds: number
  /** Completes when the session ends. */
  readonly lost: Effect.Effect<SessionLost>
}

/**
 * The state of a lock. `queuedAt` and `token` are positions in the log.
 *
 * @since 0.1.0
 * @category models
 */
export interface LockInfo {
  readonly holders: ReadonlyArray<{
    readonly owner: Owner
    readonly node: string
    readonly holds: number
    readonly token: bigint
  }>
  /** In the order in which the requests will be granted. */
  readonly queue: ReadonlyArray<{ readonly owner: Owner; readonly node: string; readonly queuedAt: number }>
}

/**
 * An event of a lock. `revision` numbers the commands of the lock machine, and `watch` can resume from it.
 *
 * @since 0.1.0
 * @category models
 */
export interface LockEvent {
  readonly _tag: "Queued" | "Granted" | "Released" | "Cancelled" | "Expired"
  readonly revision: number
  readonly owner: Owner
  /** Only for `Granted`. */
  readonly token: bigint | undefined
}

/**
 * Permits of one name, granted in the order of the requests: a small request does not overtake a large one.
 *
 * @since 0.1.0
 * @category models
 */
export interface DistributedSemaphore {
  readonly take: (
    permits: number,
    options?: Pick<LockOptions, "timeout" | "owner">
  ) => Effect.Effect<LockGrant, LockError, Scope.Scope>
  readonly withPermits: (
    permits: number,
    options?: Pick<LockOptions, "timeout" | "owner" | "onSessionLost">
  ) => <A, E, R>(body: Effect.Effect<A, E, R>) => Effect.Effect<A, E | LockError | SessionLost, R>
}

/**
 * The locks as one node sees them.
 *
 * @since 0.1.0
 * @category models
 */
export interface DistributedLockService {
  /**
   * Holds the lock for this fiber until the Scope closes. Closing waits until the release is committed, or the session
   * has ended.
   */
  readonly acquire: (name: string, options?: LockOptions) => Effect.Effect<LockGrant, LockError, Scope.Scope>
  /** Acquires the lock if it is free, and never waits for a holder. */
  readonly tryAcquire: (
    name: string,
    options?: Omit<LockOptions, "timeout" | "fairness">
  ) => Effect.Effect<Option.Option<LockGrant>, HoldOrUnavailable, Scope.Scope>
  /**
   * Runs the body while holding the lock. Code in the body may acquire the same lock again, also in fibers that it
   * forks. For all other locks a forked fiber is an owner of its own. A fiber that outlives the body owns nothing, but
   * the lock stays held until the fibers that acquired it again have released it.
   *
   * It returns when the body has ended, and does not wait until the release is committed. The next requests of the same
   * caller follow the release in the log. Other nodes see the lock free a moment later.
   */
  readonly withLock: (
    name: string,
    options?: LockOptions
  ) => <A, E, R>(
    body: (grant: LockGrant) => Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | LockError | SessionLost, R>
  /**
   * Acquires all locks or none, and returns the grants in the order of the names. Two such requests never wait for each
   * other.
   */
  readonly acquireAll: (
    names: Iterable<string>,
    options?: Omit<LockOptions, "fairness">
  ) => Effect.Effect<ReadonlyArray<LockGrant>, LockError, Scope.Scope>
  /**
   * Permits of a name. All callers must use the same number of permits: a request dies with a `RangeError` while the
   * name is held with another number.
   */
  readonly semaphore: (name: string, permits: number) => DistributedSemaphore
  /**
   * Returns the committed state of a lock, linearizable. It includes the releases of this node, and shows a former
   * holder at another node until its release is committed.
   */
  readonly inspect: (name: string) => Effect.Effect<LockInfo, Unavailable>
  /**
   * Events in the order of the log, from a revision or from now on. An owner that left before the log granted its
   * request has no `Granted`. Fails with `Unavailable` when this node's replica stops.
   */
  readonly watch: (name: string, from?: number) => Stream.Stream<LockEvent, Compacted | Unavailable>
}

/**
 * The errors of `tryAcquire`.
 *
 * @since 0.1.0
 * @category errors
 */
export type HoldOrUnavailable = Exclude<LockError, { readonly _tag: "LockTimeout" | "LockDeadlock" }>
