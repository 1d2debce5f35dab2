/**
 * One lock among a fixed set of nodes, by a classic algorithm without a leader, a log or a majority.
 *
 * Guarantee: at most one fiber of all nodes holds the lock. Each holder gets a larger token than all earlier ones. The
 * fibers of one node get the lock in the order of their requests. A node that crashes and restarts with its storage
 * continues where it was, and lost messages are sent again.
 * Model: asynchronous. **Every node is needed**, or with Maekawa every node of a set. While one of them is down, the
 * others may wait. Therefore the lock has no lease, and a request has no timeout. Use `DistributedLock` to continue
 * without nodes that are down.
 * Source: see `protocols/mutual-exclusion`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { MutualExclusion, Network, Storage } from "synod"
 *
 * const program = MutualExclusion.withLock((token) => Effect.log(`only this node writes, with token ${token}`))
 * program.pipe(
 *   Effect.provide(MutualExclusion.layerRicartAgrawala({ node: "a", nodes: ["a"] })),
 *   Effect.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as ActorSystem from "../../actor/ActorSystem.js"
import * as NodeId from "../../core/NodeId.js"
import type { Protocol } from "../../core/Protocol.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import { configured } from "../../network/internal/config.js"
import type { Network } from "../../network/Network.js"
import * as ProtocolNode from "../../node/ProtocolNode.js"
import type { Seat, Words } from "../../protocols/mutual-exclusion/Door.js"
import * as Lamport from "../../protocols/mutual-exclusion/Lamport.js"
import * as Maekawa from "../../protocols/mutual-exclusion/Maekawa.js"
import * as RicartAgrawala from "../../protocols/mutual-exclusion/RicartAgrawala.js"
import * as SuzukiKasami from "../../protocols/mutual-exclusion/SuzukiKasami.js"
import { recoverable, resume } from "../../protocols/reliable-link/Recoverable.js"
import { reliable } from "../../protocols/reliable-link/ReliableLink.js"
import type { Storage } from "../../storage/Storage.js"
import type { StartError } from "../consensus/ReplicatedStateMachine.js"
import { type NodeLayer, onNode } from "../internal/onNode.js"
import type { Hosted, Schemas } from "./internal/mutual-exclusion/codec.js"
import * as Codecs from "./internal/mutual-exclusion/codec.js"
import type { Waiter } from "./internal/mutual-exclusion/Turnstile.js"
import { Turnstile } from "./internal/mutual-exclusion/Turnstile.js"

/**
 * This node has stopped: its layer was released, or its disk failed. It never grants the lock again.
 *
 * @since 0.1.0
 * @category errors
 */
export class ExclusionStopped extends Data.TaggedError("ExclusionStopped")<{ readonly node: NodeId.NodeId }> {
  override get message(): string {
    return `node ${JSON.stringify(this.node)} has stopped, and no longer grants the lock`
  }
}

/**
 * The lock at this node.
 *
 * @since 0.1.0
 * @category models
 */
export interface MutualExclusionService {
  /**
   * Waits until this fiber holds the lock, and returns the fencing token. The lock is released when the Scope closes.
   * It is not re-entrant: a fiber that acquires it twice waits forever. An interrupted fiber leaves the queue of its
   * node. The request of the node continues, and serves the next fiber, or the lock is given back.
   */
  readonly acquire: Effect.Effect<number, ExclusionStopped, Scope.Scope>
  /**
   * Runs a body while this fiber holds the lock, and releases the lock when the body has ended, also by a failure or an
   * interruption.
   */
  readonly withLock: <A, E, R>(
    body: (token: number) => Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | ExclusionStopped, R>
  /**
   * Crashes the node with a defect. Its supervision restarts it from storage, and the lock keeps its holder. For tests
   * and demos.
   */
  readonly crash: (defect: unknown) => Effect.Effect<void>
}

/**
 * The options of a node. All nodes must have the same ones, except for `node`. On a `ClusterNode`, leave out `node`,
 * `nodes` and `cluster`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly node: string
  /** All nodes, including this one. Data of another set of nodes are refused. */
  readonly nodes: ReadonlyArray<string>
  /** The name of the lock. Defaults to "lock". */
  readonly name?: string | undefined
  /** The name of the cluster. Data of another cluster are refused. Defaults to "synod". */
  readonly cluster?: string | undefined
  /** The delay before an unacknowledged message is sent again. Defaults to 100 ms. */
  readonly resendInterval?: Duration.Input | undefined
}

type Configured = Layer.Layer<MutualExclusion, ConfigError | StartError, Network | Storage>
type Built = Layer.Layer<MutualExclusion, StartError, Network | Storage>
type Offered = NodeLayer<Options, MutualExclusion, StartError, Network | Storage>

const needsOf = ({ name = "lock" }: Pick<Options, "name">) =>
  ({ name: `mutual exclusion ${JSON.stringify(name)}`, members: "fixed", needsDisk: true }) as const

/**
 * The lock at this node. The layers throw a `RangeError` immediately if an option is invalid.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * // nine nodes in sets of five: a request asks the four others of its set
 * const nodes = ["a", "b", "c", "d", "e", "f", "g", "h", "i"]
 * const exclusion = MutualExclusion.MutualExclusion.layerMaekawa({ node: "a", nodes, name: "printer" })
 * const program = Effect.scoped(Effect.gen(function*() {
 *   const { acquire } = yield* MutualExclusion.MutualExclusion
 *   return yield* acquire // the fencing token; the lock is released when the Scope closes
 * }))
 * program.pipe(Effect.provide(exclusion))
 * ```
 *
 * @since 0.1.0
 * @category tags
 */
export class MutualExclusion
  extends Context.Service<MutualExclusion, MutualExclusionService>()("synod/MutualExclusion")
{
  /** Lamport's algorithm: 3 (N - 1) messages for each grant. Grants follow the order of the requests at all nodes. */
  static readonly layerLamport: Offered = onNode(
    needsOf,
    (options: Options) => layer(options, Lamport.protocol, Codecs.lamport)
  )

  /**
   * The algorithm of Ricart and Agrawala: 2 (N - 1) messages for each grant. Grants follow the order of the requests at
   * all nodes.
   */
  static readonly layerRicartAgrawala: Offered = onNode(
    needsOf,
    (options: Options) => layer(options, RicartAgrawala.protocol, Codecs.ricartAgrawala)
  )

  /**
   * Maekawa's algorithm: about 3 to 5 times the square root of N messages for each grant. A node that is down blocks
   * only the nodes whose sets contain it.
   */
  static readonly layerMaekawa: Offered = onNode(
    needsOf,
    (options: Options) => layer(options, Maekawa.protocol, Codecs.maekawa)
  )

  /** The algorithm of Suzuki and Kasami: N messages for each grant, and none for the node that held the lock last. */
  static readonly layerSuzukiKasami: Offered = onNode(
    needsOf,
    (options: Options) => layer(options, SuzukiKasami.protocol, Codecs.suzukiKasami)
  )
}

/**
 * Lamport's algorithm: 3 (N - 1) messages for each grant. Grants follow the order of the requests at all nodes.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { MutualExclusion, Network, Storage } from "synod"
 *
 * const exclusion = MutualExclusion.layerLamport({ node: "a", nodes: ["a"] }).pipe(
 *   Layer.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerLamport = MutualExclusion.layerLamport

/**
 * `layerLamport` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * MutualExclusion.layerLamportConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerLamportConfig = (options: Config.Wrap<Options>): Configured => configured(options, layerLamport)

/**
 * The algorithm of Ricart and Agrawala: 2 (N - 1) messages for each grant. Grants follow the order of the requests at
 * all nodes.
 *
 * @example
 * ```ts
 * import { MutualExclusion } from "synod"
 *
 * // waits longer than the round trip between the sites before it sends again
 * MutualExclusion.layerRicartAgrawala({ node: "rome", nodes: ["rome", "oslo"], resendInterval: "500 millis" })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerRicartAgrawala = MutualExclusion.layerRicartAgrawala

/**
 * `layerRicartAgrawala` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * MutualExclusion.layerRicartAgrawalaConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerRicartAgrawalaConfig = (options: Config.Wrap<Options>): Configured =>
  configured(options, layerRicartAgrawala)

/**
 * Maekawa's algorithm: about 3 to 5 times the square root of N messages for each grant. A node that is down blocks only
 * the nodes whose sets contain it.
 *
 * @example
 * ```ts
 * import { MutualExclusion } from "synod"
 *
 * // nine nodes in sets of five: a request asks the four others of its set
 * MutualExclusion.layerMaekawa({ node: "a", nodes: ["a", "b", "c", "d", "e", "f", "g", "h", "i"] })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerMaekawa = MutualExclusion.layerMaekawa

/**
 * `layerMaekawa` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * MutualExclusion.layerMaekawaConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerMaekawaConfig = (options: Config.Wrap<Options>): Configured => configured(options, layerMaekawa)

/**
 * The algorithm of Suzuki and Kasami: N messages for each grant, and none for the node that held the lock last.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * // two locks of the same nodes
 * const nodes = ["a", "b", "c"]
 * const printer = MutualExclusion.layerSuzukiKasami({ node: "a", nodes, name: "printer" })
 * const scanner = MutualExclusion.layerSuzukiKasami({ node: "a", nodes, name: "scanner" })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerSuzukiKasami = MutualExclusion.layerSuzukiKasami

/**
 * `layerSuzukiKasami` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * MutualExclusion.layerSuzukiKasamiConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerSuzukiKasamiConfig = (options: Config.Wrap<Options>): Configured =>
  configured(options, layerSuzukiKasami)

/**
 * Waits until this fiber holds the lock, and returns the fencing token. The lock is released when the Scope closes.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * declare const print: (page: string, token: number) => Effect.Effect<void>
 * const program = Effect.scoped(Effect.gen(function*() {
 *   const token = yield* MutualExclusion.acquire
 *   yield* print("first page", token)
 *   yield* print("second page", token)
 * }))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const acquire = Effect.flatMap(MutualExclusion, (exclusion) => exclusion.acquire)

/**
 * Runs a body while this fiber holds the lock.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { MutualExclusion } from "synod"
 *
 * const program = MutualExclusion.withLock((token) => Effect.log(`only this node writes, with token ${token}`))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const withLock = <A, E, R>(
  body: (token: number) => Effect.Effect<A, E, R>
): Effect.Effect<A, E | ExclusionStopped, MutualExclusion | R> =>
  Effect.flatMap(MutualExclusion, (exclusion) => exclusion.withLock(body))

const layer = <S extends Seat, M>(options: Options, protocol: Protocol<Words<S, M>>, schemas: Schemas<S, M>): Built => {
  const nodes = options.nodes.map(NodeId.make)
  const node = NodeId.make(options.node)
  if (!nodes.includes(node)) throw new RangeError(`${protocol.name}: node ${JSON.stringify(node)} is not among nodes`)
  if (new Set(nodes).size < nodes.length) throw new RangeError(`${protocol.name}: a node is listed twice`)
  const linked = reliable(protocol, { resendInterval: clampedMillis(options.resendInterval ?? 100) })
  const channel = `mutual-exclusion/${options.name ?? "lock"}`
  const host = ProtocolNode.make<Hosted<S, M>>({
    protocol: recoverable(linked, resume),
    node,
    nodes,
    cluster: JSON.stringify([options.cluster ?? "synod", protocol.name, ...nodes]),
    channel,
    codecs: Codecs.codecsOf(schemas),
    disks: {
      holds: "replies",
      onLoss: {
        _tag: "Stop",
        advice: `stop all nodes, and remove the journal of this lock (journal-${
          encodeURIComponent(channel)
        }) from each data folder`
      }
    },
    checkpointBytes: 1_048_576 // each record is a whole state, and only the last one counts
  })
  return Layer.effect(MutualExclusion, Effect.flatMap(host, (hosted) => serve(node, hosted))).pipe(
    Layer.provide(ActorSystem.layerLocal({ node }))
  )
}

const serve = <S extends Seat, M>(
  node: NodeId.NodeId,
  hosted: ProtocolNode.ProtocolNode<Hosted<S, M>>
): Effect.Effect<MutualExclusionService, never, Scope.Scope> =>
  Effect.gen(function*() {
    const turnstile = new Turnstile(hosted)
    const stop = Effect.sync(() => turnstile.stop())
    yield* Effect.addFinalizer(() => stop)
    yield* Microtask.forkScoped(Effect.andThen(hosted.await, stop))
    const leave = Effect.sync(() => turnstile.leave())

    /**
     * Waits for the lock. A fiber that is interrupted just after the grant has released the lock before this effect
     * ends.
     */
    const enter = (
      restore: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
    ): Effect.Effect<number, ExclusionStopped> =>
      Effect.suspend(() => {
        const own: { waiter: Waiter | undefined } = { waiter: undefined }
        const waiting = Microtask.callback<number, ExclusionStopped>((resume) => {
          own.waiter = (token) =>
            resume(token === undefined ? Effect.fail(new ExclusionStopped({ node })) : Effect.succeed(token))
          turnstile.wait(own.waiter)
        })
        const withdraw = Effect.sync(() => {
          if (own.waiter !== undefined && !turnstile.cancel(own.waiter)) turnstile.leave()
        })
        return Effect.onInterrupt(restore(waiting), () => withdraw)
      })

    return {
      acquire: Effect.uninterruptibleMask((restore) =>
        Effect.tap(enter(restore), () => Effect.addFinalizer(() => leave))
      ),
      withLock: (body) =>
        Effect.uninterruptibleMask((restore) =>
          Effect.flatMap(enter(restore), (token) => Effect.ensuring(restore(body(token)), leave))
        ),
      crash: hosted.crash
    }
  })
