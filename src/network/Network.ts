/**
 * The network as a service. A node joins a channel with a codec and a receiver, and gets an endpoint. Its `send` is
 * synchronous, does not wait, and never fails.
 *
 * Guarantee: messages from one node to another on one channel arrive in order, at most once, and never inside `send`.
 * Any of them may be lost. Losses are counted by reason, and the first one of a reason from each peer is logged. All
 * buffers have maximum sizes. A connection with an invalid frame or message is closed, and the peer connects again.
 * Non-goals: acknowledgements and retransmission.
 *
 * Nodes with different Schemas understand each other (`SchemaChange`). A message that would not keep its meaning is
 * dropped as `incompatible`, with a warning. Nodes of the first release declare no Schemas, so they need the same ones.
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
import type { ConfigError } from "effect/ConfigError"
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import { MessageChannel, type MessagePort } from "node:worker_threads"
import type { NodeId } from "../core/NodeId.js"
import { make as makeId } from "../core/NodeId.js"
import type { Codec } from "./Codec.js"
import { makeNats } from "./internal/brokers/nats.js"
import { configured } from "./internal/config.js"
import { makeMemory } from "./internal/memory/memory.js"
import { makeTcp } from "./internal/tcp/tcp.js"
import { makeWorkers } from "./internal/threads/workers.js"
import type { NatsOptions } from "./NatsNetwork.js"
import type { BrokerError, NetworkJoinError, NetworkListenError } from "./NetworkError.js"
import type { TcpOptions } from "./TcpOptions.js"

/** @since 0.1.0 */
export { BrokerError, NetworkJoinError, NetworkListenError } from "./NetworkError.js"
/** @since 0.1.0 */
export type { Address, TcpLimits, TcpOptions, TlsOptions } from "./TcpOptions.js"

/**
 * Why a message, a frame or a connection was dropped.
 *
 * @since 0.1.0
 * @category models
 */
export type DropReason =
  | "unreachable" // no connection, or no node has joined with this id
  | "unknown-channel" // the peer uses a channel that this node has not joined
  | "buffer-full" // a buffer has reached its maximum size
  | "unencodable" // the codec refused the value
  | "oversized" // a sent or received frame exceeds maxFrameBytes
  | "malformed" // the bytes are not a valid frame, handshake or message; the connection closes
  // the sender has another Schema, and the message would not keep its meaning; the connection stays open
  | "incompatible"
  | "corrupted" // the checksum of a frame is wrong; the connection closes
  | "receiver-failed" // a receiver threw
  | "wrong-secret"
  | "wrong-version"
  | "wrong-cluster"
  | "unknown-peer"
  | "handshake-timeout"
  | "handshake-aborted" // the other side closed the connection during the handshake
  | "untrusted" // no TLS, or a certificate that the cluster's authority has not signed
  | "silent" // an open connection received nothing for `silenceTimeoutMillis`
  | "too-many-connections"

/**
 * Counters since the layer was built. `dropped` has only reasons that occurred.
 *
 * @since 0.1.0
 * @category models
 */
export interface NetworkStats {
  readonly sent: number
  readonly received: number
  /** 0 if messages are not encoded. */
  readonly bytesSent: number
  readonly bytesReceived: number
  /** The number of open and authenticated connections, in both directions. */
  readonly connections: number
  readonly dropped: { readonly [reason in DropReason]?: number }
}

/**
 * How a node joins a channel. A channel is a stream of messages of one protocol, and defaults to "main". All channels
 * of a node share its connections.
 *
 * @since 0.1.0
 * @category models
 */
export interface JoinOptions<M> {
  readonly node: NodeId
  readonly channel?: string | undefined
  readonly codec: Codec<M>
  /** Called on the event loop for one message at a time. If it throws, this is counted and logged. */
  readonly receive: (from: NodeId, message: M) => void
}

/**
 * What a node has declared on a channel. The object stays the same until the node declares something else.
 *
 * @since 0.1.0
 * @category models
 */
export interface PeerSpeech {
  /**
   * The version of its network protocol. 3 is the first release. From 4 on, nodes declare what the bytes of their
   * channels mean.
   */
  readonly protocol: number
  /**
   * What the bytes of its codec mean: `Codec.declaration`, or the description of its Schema. Undefined if the node does
   * not declare it, or has not joined yet.
   */
  readonly declaration: string | undefined
}

/**
 * The endpoint of a node on a channel.
 *
 * @since 0.1.0
 * @category models
 */
export interface Endpoint<in M> {
  readonly node: NodeId
  readonly channel: string
  /** Sends a message. It never throws and never blocks. After the Scope has closed, it drops the message. */
  readonly send: (to: NodeId, message: M) => void
  /** Whether a message sent now would leave. It may still be lost. */
  readonly reachable: (to: NodeId) => boolean
  /** Whether the network knows the address of a node. Absent if nodes need no address. */
  readonly hasAddress?: (to: NodeId) => boolean
  /**
   * Returns the last declaration of a node, also while it is disconnected. Undefined before the first connection.
   * Absent if the network has no declarations.
   */
  readonly peer?: (node: NodeId) => PeerSpeech | undefined
  /**
   * Stops deliveries to this endpoint until `resume`. Over TCP the sockets stop reading, which slows the senders down.
   */
  readonly pause: () => void
  readonly resume: () => void
}

/**
 * @since 0.1.0
 * @category models
 */
export interface NetworkService {
  /**
   * Joins a channel until the Scope closes. Fails if the id is already in use on this channel, or if this network does
   * not host the node.
   */
  readonly join: <M>(options: JoinOptions<M>) => Effect.Effect<Endpoint<M>, NetworkJoinError, Scope.Scope>
  readonly stats: Effect.Effect<NetworkStats>
  /** Maximum size of a message in bytes. Absent if there is no limit. */
  readonly maxMessageBytes?: number | undefined
}

/**
 * @since 0.1.0
 * @category tags
 */
export class Network extends Context.Tag("synod/Network")<Network, NetworkService>() {}

/**
 * @since 0.1.0
 * @category models
 */
export interface MemoryOptions {
  /** Whether every message is encoded and decoded, as on a real network. Defaults to false: the same object arrives. */
  readonly serialise?: boolean | undefined
  /** Maximum number of messages that wait for one endpoint. Defaults to 65,536. */
  readonly capacity?: number | undefined
  /**
   * Runs a delivery in a later turn. The deterministic runtime provides its own function. Defaults to a microtask, or a
   * macrotask after 1,024 deliveries.
   */
  readonly schedule?: ((turn: () => void) => void) | undefined
}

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
 * Network.layerTcp({ cluster: "shop", secret: "change me", node: "a", listen: peers.a, peers })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerTcp = (options: TcpOptions): Layer.Layer<Network, NetworkListenError> =>
  Layer.scoped(Network, makeTcp({ ...options, node: makeId(options.node) }))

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
 *   secret: Config.map(Config.redacted("CLUSTER_SECRET"), Redacted.value),
 *   node: Config.string("NODE"),
 *   listen: { host: Config.succeed("0.0.0.0"), port: Config.port("PORT") },
 *   peers: Config.succeed({ a: { host: "a.internal", port: 7000 }, b: { host: "b.internal", port: 7000 } })
 * })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerTcpConfig = (
  options: Config.Config.Wrap<TcpOptions>
): Layer.Layer<Network, ConfigError | NetworkListenError> => configured(options, layerTcp)

/**
 * A node whose messages pass through a server, with the limits and the handshake of the TCP network. The nodes need no
 * addresses and open no ports.
 *
 * @since 0.1.0
 * @category models
 */
export interface BrokerOptions extends Pick<TcpOptions, "cluster" | "secret" | "node" | "limits" | "reconnect"> {
  /** The nodes to connect to, which may connect to this one. The own id may be among them. */
  readonly peers: ReadonlyArray<string>
  /** Peers that are known later. */
  readonly newPeers?: Stream.Stream<NodeId> | undefined
  /** Accepts other nodes that know the secret. Connected nodes tell each other about them. Defaults to false. */
  readonly meetsStrangers?: boolean | undefined
}

/**
 * Connects the nodes through a NATS server or cluster. See `synod/network/NatsNetwork`. The NATS client is loaded when
 * the layer is built.
 *
 * @example
 * ```ts
 * import { Network } from "synod"
 *
 * Network.layerNats({ servers: "nats://10.0.0.1", cluster: "shop", secret: "change me", node: "a", peers: ["a", "b"] })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerNats = (options: NatsOptions): Layer.Layer<Network, BrokerError> =>
  Layer.scoped(Network, makeNats({ ...options, node: makeId(options.node) }))

/**
 * The options of a network between the threads of a process, with one node in each thread.
 *
 * @since 0.1.0
 * @category models
 */
export interface WorkersOptions {
  readonly node: string
  /** The channel to each peer: this node's part of `mesh`. The own id may be among them. */
  readonly peers: { readonly [node: string]: MessagePort }
}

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
  Layer.scoped(Network, makeWorkers({ ...options, node: makeId(options.node) }))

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
