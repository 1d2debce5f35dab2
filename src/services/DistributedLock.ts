/**
 * Locks that the nodes of a cluster share. They are granted in the order of the requests, and released when their
 * holder crashes.
 *
 * Guarantee: a replicated log (`protocols/lock`) decides who holds a lock, so all nodes agree under any crash and
 * partition. A holder that is paused for longer than its lease loses the lock, and may not notice. Then only the
 * fencing token protects the resource (`FencedResource`).
 * Model: that of the consensus algorithm; clocks may drift apart by 5 % of a lease.
 * Message flow: an acquire is one log entry. A waiting owner is notified when the entry that grants its request is
 * applied, or earlier by the former holder of an exclusive lock.
 * Non-goals: detecting deadlocks through several clusters, or through the hand-overs of a cohort. Timeouts end them.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock, Network, Raft, Storage } from "synod"
 *
 * const program = DistributedLock.withLock("invoices", { timeout: "5 seconds" })((grant) =>
 *   Effect.log(`write with token ${grant.token}`)
 * )
 * program.pipe(
 *   Effect.provide(DistributedLock.layer()),
 *   Effect.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Effect.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/ConfigError"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import { configured } from "../network/internal/config.js"
import { Network } from "../network/Network.js"
import type { Command, Owner, Result, State } from "../protocols/lock/index.js"
import { local, replicated } from "./internal/lock/client.js"
import { definition } from "./internal/lock/machine.js"
import { make } from "./internal/lock/service.js"
import { sole } from "./internal/replica/soleReplica.js"
import type { LockError, SessionLost } from "./LockError.js"
import type { Compacted, Replica, StartError, Unavailable } from "./ReplicatedStateMachine.js"
import { Consensus, machine } from "./ReplicatedStateMachine.js"

export type {
  /**
   * A session is one lifetime of a node; a holder is a fiber in it, or the name that was given as `owner`.
   *
   * @since 0.1.0
   * @category models
   */
  Owner
}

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
  readonly timeout?: Duration.DurationInput | undefined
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
  /** Permits of a name. All callers must use the same number of permits. */
  readonly semaphore: (name: string, permits: number) => DistributedSemaphore
  /**
   * Returns the committed state of a lock, linearizable. It includes the releases of this node, and shows a former
   * holder at another node until its release is committed.
   */
  readonly inspect: (name: string) => Effect.Effect<LockInfo, Unavailable>
  /**
   * Events in the order of the log, from a revision or from now on. An owner that left before the log granted its
   * request has no `Granted`.
   */
  readonly watch: (name: string, from?: number) => Stream.Stream<LockEvent, Compacted>
}

/**
 * The errors of `tryAcquire`.
 *
 * @since 0.1.0
 * @category errors
 */
export type HoldOrUnavailable = Exclude<LockError, { readonly _tag: "LockTimeout" | "LockDeadlock" }>

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /**
   * How long a crashed or partitioned node keeps its locks. It should be longer than an election. Defaults to 2
   * seconds.
   */
  readonly lease?: Duration.DurationInput | undefined
  /** The name of the lock machine and its channels. Defaults to "locks". */
  readonly name?: string | undefined
}

/**
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* DistributedLock.DistributedLock
 *   const downloads = locks.semaphore("downloads", 3) // at most three at a time in the whole cluster
 *   yield* downloads.withPermits(1)(Effect.log("one of three"))
 *   yield* Effect.scoped(locks.acquireAll(["orders", "stock"])) // both, or an error
 *   return yield* locks.inspect("orders") // its holders and its queue
 * })
 * ```
 *
 * @since 0.1.0
 * @category tags
 */
export class DistributedLock extends Context.Tag("synod/DistributedLock")<DistributedLock, DistributedLockService>() {
  /** The locks of a cluster, with any consensus algorithm. */
  static readonly layer = (options: Options = {}): Layer.Layer<DistributedLock, StartError, Consensus | Network> =>
    Layer.scoped(
      DistributedLock,
      Effect.gen(function*() {
        const name = options.name ?? "locks"
        const consensus = yield* Consensus
        const replica: Replica<State, Command, Result> = yield* consensus.replicate(machine(name, definition))
        const lease = Duration.toMillis(options.lease ?? 2_000)
        return yield* make(yield* replicated(replica, yield* Network, `${name}/leases`, lease))
      })
    )

  /** The same locks within this process: nothing is replicated, and no session is ever lost. */
  static readonly layerMemory: Layer.Layer<DistributedLock> = Layer.scoped(
    DistributedLock,
    Effect.flatMap(Effect.suspend(() => local(sole(machine("locks", definition)))), make)
  )
}

/**
 * The locks of a cluster, with any consensus algorithm.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { DistributedLock, Raft } from "synod"
 *
 * // a crashed node keeps its locks for ten seconds
 * const locks = DistributedLock.layer({ lease: "10 seconds" }).pipe(
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a", "b", "c"] }))
 * )
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer = DistributedLock.layer

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { DistributedLock } from "synod"
 *
 * DistributedLock.layerConfig({ lease: Config.duration("LEASE") })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Config.Wrap<Options>
): Layer.Layer<DistributedLock, ConfigError | StartError, Consensus | Network> => configured(options, layer)

/**
 * The locks of this process, for tests and single processes.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock } from "synod"
 *
 * const program = DistributedLock.withLock("invoices")(() => Effect.succeed("written"))
 * Effect.runPromise(Effect.provide(program, DistributedLock.layerMemory))
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerMemory = DistributedLock.layerMemory

/**
 * Runs a body while this fiber holds a lock.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock } from "synod"
 *
 * const program = DistributedLock.withLock("invoices")((grant) => Effect.log(`holding it with token ${grant.token}`))
 * ```
 *
 * @since 0.1.0
 * @category operations
 */
export const withLock = (name: string, options?: LockOptions) =>
<A, E, R>(
  body: (grant: LockGrant) => Effect.Effect<A, E, R>
): Effect.Effect<A, E | LockError | SessionLost, R | DistributedLock> =>
  Effect.flatMap(DistributedLock, (locks) => locks.withLock(name, options)(body))

/**
 * Holds a lock until the Scope closes.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock } from "synod"
 *
 * const program = Effect.scoped(Effect.gen(function*() {
 *   const { token } = yield* DistributedLock.acquire("invoices", { timeout: "5 seconds" })
 *   return token // the lock is released when the Scope closes
 * }))
 * ```
 *
 * @since 0.1.0
 * @category operations
 */
export const acquire = Effect.serviceFunctionEffect(DistributedLock, (locks) => locks.acquire)

/**
 * Acquires a lock if it is free, until the Scope closes.
 *
 * @example
 * ```ts
 * import { Effect, Option } from "effect"
 * import { DistributedLock } from "synod"
 *
 * const program = Effect.scoped(Effect.map(DistributedLock.tryAcquire("invoices"), Option.isSome)) // false if it is held
 * ```
 *
 * @since 0.1.0
 * @category operations
 */
export const tryAcquire = Effect.serviceFunctionEffect(DistributedLock, (locks) => locks.tryAcquire)
