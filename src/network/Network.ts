/**
 * The network as a service. A node joins a channel with a codec and a receiver, and gets an endpoint. Its `send` is
 * synchronous, does not wait, and never fails.
 *
 * Guarantee: messages from one node to another on one channel arrive in order, at most once, and never inside `send`.
 * Any of them may be lost. Losses are counted by reason, and the first one of a reason from each peer is logged. All
 * buffers have maximum sizes. A connection with an invalid frame or message is closed, and the peer connects again.
 * Closing a layer first sends what is buffered, within a deadline.
 * Non-goals: acknowledgements and retransmission.
 *
 * Nodes with different Schemas understand each other (`SchemaChange`). A message that would not keep its meaning is
 * dropped as `incompatible`, with a warning.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Codec, Network, NodeId } from "synod"
 *
 * const [a, b] = [NodeId.make("a"), NodeId.make("b")]
 * const codec = Codec.fromSchema(Schema.String)
 * const program = Effect.gen(function*() {
 *   const network = yield* Network.Network
 *   yield* network.join({ node: b, codec, receive: (from, text) => console.log(`${from} says ${text}`) })
 *   const endpoint = yield* network.join({ node: a, codec, receive: () => {} })
 *   endpoint.send(b, "hello")
 *   yield* Effect.sleep("10 millis")
 * })
 * Effect.runPromise(program.pipe(Effect.scoped, Effect.provide(Network.layerMemory()))) // a says hello
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { MessageChannel, type MessagePort } from "node:worker_threads"
import { checkUntestedEffect } from "../actor/internal/untestedEffect.js"
import { make as makeId } from "../core/NodeId.js"
import { makeNats } from "./internal/brokers/nats.js"
import { configured } from "./internal/config.js"
import { makeMemory } from "./internal/memory/memory.js"
import { makeTcp } from "./internal/tcp/tcp.js"
import { makeWorkers } from "./internal/threads/workers.js"
import type { MemoryOptions, NatsOptions, NetworkService, WorkersOptions } from "./internal/types.js"
import type { BrokerError, NetworkListenError } from "./NetworkError.js"
import type { TcpOptions } from "./TcpOptions.js"

/** @since 0.1.0 */
export { BrokerError, NetworkJoinError, NetworkListenError } from "./NetworkError.js"
/** @since 0.1.0 */
export type { Address, TcpLimits, TcpOptions, TlsOptions } from "./TcpOptions.js"

/** @since 0.1.0 */
export type { DropReason, Endpoint, JoinOptions, NetworkService, NetworkStats, PeerSpeech } from "./internal/types.js"

/**
 * @since 0.1.0
 * @category tags
 */
export class Network extends Context.Service<Network, NetworkService>()("synod/Network") {}

/** @since 0.1.0 */
export type { MemoryOptions } from "./internal/types.js"

/**
 * Provides a network for all nodes in this process.
 *
 * @example
 * ```ts
 * import { Network } from "synod"
 *
 * Network.layerMemory({ serialise: true }) // for tests that should find a Schema which does not fit a message
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerMemory = (options: MemoryOptions = {}): Layer.Layer<Network> =>
  Layer.effect(Network, makeMemory(options))

/**
 * Listens, and connects to the peers, until the Scope of the layer closes. Fails with `NetworkListenError` if the port
 * cannot be opened. Peers that are down are no error: the node tries again until they answer.
 *
 * @example
 * ```ts
 * import { Network } from "synod"
 *
 * const peers = { a: { host: "10.0.0.1", port: 7000 }, b: { host: "10.0.0.2", port: 7000 } }
 * Network.layerTcp({ cluster: "shop", secret: process.env["SYNOD_SECRET"]!, node: "a", listen: peers.a, peers })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerTcp = (options: TcpOptions): Layer.Layer<Network, NetworkListenError> =>
  Layer.effect(Network, Effect.andThen(checkUntestedEffect, makeTcp({ ...options, node: makeId(options.node) })))

/**
 * `layerTcp` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Redacted } from "effect"
 * import { Network } from "synod"
 *
 * Network.layerTcpConfig({
 *   cluster: Config.succeed("shop"),
 *   secret: Config.map(Config.Redacted("CLUSTER_SECRET"), Redacted.value),
 *   node: Config.String("NODE"),
 *   listen: { host: Config.succeed("0.0.0.0"), port: Config.Port("PORT") },
 *   peers: Config.succeed({ a: { host: "a.internal", port: 7000 }, b: { host: "b.internal", port: 7000 } })
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerTcpConfig = (
  options: Config.Wrap<TcpOptions>
): Layer.Layer<Network, ConfigError | NetworkListenError> => configured(options, layerTcp)

/** @since 0.2.0 */
export type { BrokerOptions } from "./internal/types.js"

/**
 * Connects the nodes through a NATS server or cluster. See `synod/network/NatsNetwork`. The NATS client is loaded when
 * the layer is built.
 *
 * @example
 * ```ts
 * import { Network } from "synod"
 *
 * const secret = process.env["SYNOD_SECRET"]!
 * Network.layerNats({ servers: "nats://10.0.0.1", cluster: "shop", secret, node: "a", peers: ["a", "b"] })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerNats = (options: NatsOptions): Layer.Layer<Network, BrokerError> =>
  Layer.effect(Network, makeNats({ ...options, node: makeId(options.node) }))

/** @since 0.1.0 */
export type { WorkersOptions } from "./internal/types.js"

/**
 * The node of this thread, connected to those of other threads. The number of waiting messages is not limited; use
 * `BulkFrames`, which waits, for large amounts of data. The channels close with the Scope of the layer, or with their
 * thread.
 *
 * @example
 * ```ts
 * import { workerData } from "node:worker_threads"
 * import { Network } from "synod"
 *
 * // in the thread of node b, which got its part of `mesh` as `workerData`
 * const network = Network.layerWorkers({ node: "b", peers: workerData })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerWorkers = (options: WorkersOptions): Layer.Layer<Network> =>
  Layer.effect(Network, makeWorkers({ ...options, node: makeId(options.node) }))

/**
 * Creates a channel for each pair of nodes, and returns the ports of each node. Pass a thread its ports in `workerData`
 * and in `transferList`.
 *
 * @example
 * ```ts
 * import { isMainThread, Worker, workerData } from "node:worker_threads"
 * import { Network } from "synod"
 *
 * // one file for the main thread, which is node a, and for a worker, which is node b
 * const ports = isMainThread ? Network.mesh(["a", "b"]) : undefined
 * const own: Network.WorkersOptions["peers"] = ports?.get("a") ?? workerData
 * const forWorker = ports?.get("b") ?? {}
 * if (isMainThread) {
 *   new Worker(new URL(import.meta.url), { workerData: forWorker, transferList: Object.values(forWorker) })
 * }
 * const network = Network.layerWorkers({ node: isMainThread ? "a" : "b", peers: own })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const mesh = (nodes: ReadonlyArray<string>): ReadonlyMap<string, WorkersOptions["peers"]> => {
  const ends = new Map(nodes.map((node): [string, Record<string, MessagePort>] => [node, {}]))
  for (const [a, toOthers] of ends) {
    for (const [b, back] of ends) {
      if (a >= b) continue
      const { port1, port2 } = new MessageChannel()
      toOthers[b] = port1
      back[a] = port2
    }
  }
  return ends
}
