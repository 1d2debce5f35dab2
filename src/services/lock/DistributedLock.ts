/**
 * Locks that the nodes of a cluster share. They are granted in the order of the requests, and released when their
 * holder crashes.
 *
 * Guarantee: a replicated log (`protocols/lock`) decides who holds a lock, so all nodes agree under any crash and
 * partition. A holder that is paused for longer than its lease loses the lock, and may not notice. `KeyValue` and
 * replicated state machines then refuse its writes. Any other resource must check the fencing token (`FencedResource`).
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
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { clampedMillis } from "../../fibers/clamping.js"
import { configured } from "../../network/internal/config.js"
import { Network } from "../../network/Network.js"
import type { Command, Owner, Result, State } from "../../protocols/lock/index.js"
import { sole } from "../consensus/internal/replica/soleReplica.js"
import { Consensus, machine, type Replica, type StartError } from "../consensus/ReplicatedStateMachine.js"
import * as heldLocks from "../internal/heldLocks.js"
import { currentLostAfter, scaled } from "../internal/lostAfter.js"
import { local, replicated } from "./internal/client.js"
import { definition } from "./internal/machine.js"
import { make } from "./internal/service.js"
import type { DistributedLockService, LockGrant, LockOptions } from "./internal/types.js"
import type { LockError, SessionLost } from "./LockError.js"

export type {
  DistributedLockService,
  DistributedSemaphore,
  HoldOrUnavailable,
  LockEvent,
  LockGrant,
  LockInfo,
  LockOptions
} from "./internal/types.js"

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
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /**
   * How long a crashed or partitioned node keeps its locks. It should be longer than an election. Defaults to 2
   * seconds, and on a `ClusterNode` to 0.8 times its `lostAfter`.
   */
  readonly lease?: Duration.Input | undefined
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
export class DistributedLock
  extends Context.Service<DistributedLock, DistributedLockService>()("synod/DistributedLock")
{
  /** The locks of a cluster, with any consensus algorithm. */
  static readonly layer = (options: Options = {}): Layer.Layer<DistributedLock, StartError, Consensus | Network> =>
    Layer.effect(
      DistributedLock,
      Effect.gen(function*() {
        const name = options.name ?? "locks"
        const consensus = yield* Consensus
        const replica: Replica<State, Command, Result> = yield* consensus.replicate(machine(name, definition))
        const lease = clampedMillis(options.lease ?? scaled(2_000, yield* currentLostAfter))
        return yield* make(yield* replicated(replica, yield* Network, name, lease), consensus)
      })
    )

  /** The same locks within this process: nothing is replicated, and no session is ever lost. */
  static readonly layerMemory: Layer.Layer<DistributedLock> = Layer.effect(
    DistributedLock,
    Effect.flatMap(Effect.suspend(() => local(sole(machine("locks", definition)))), (client) => make(client))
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
 * @since 0.2.0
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
 * DistributedLock.layerConfig({ lease: Config.Duration("LEASE") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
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
 * @since 0.2.0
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
 * @since 0.2.0
 * @category operations
 */
export const withLock =
  (name: string, options?: LockOptions) =>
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
 * @since 0.2.0
 * @category operations
 */
export const acquire = (...args: Parameters<DistributedLockService["acquire"]>) =>
  Effect.flatMap(DistributedLock, (locks) => locks.acquire(...args))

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
 * @since 0.2.0
 * @category operations
 */
export const tryAcquire = (...args: Parameters<DistributedLockService["tryAcquire"]>) =>
  Effect.flatMap(DistributedLock, (locks) => locks.tryAcquire(...args))

/**
 * Runs an effect without the protection of the locks that this fiber holds. Its writes take effect even after those are lost, and it
 * may change durable actors.
 *
 * @example
 * ```ts
 * import { DistributedLock, KeyValue } from "synod"
 *
 * const program = DistributedLock.withLock("import")(() => DistributedLock.unfenced(KeyValue.put("seen", "yes")))
 * ```
 *
 * @since 0.9.0
 * @category combinators
 */
export const unfenced: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R> = heldLocks.unfenced
