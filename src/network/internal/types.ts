/** The interfaces of the network and the options of its transports. `Network` and `NatsNetwork` export them. */
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { MessagePort } from "node:worker_threads"
import type { NodeId } from "../../core/NodeId.js"
import type { Codec } from "../Codec.js"
import type { NetworkJoinError } from "../NetworkError.js"
import type { Address, TcpOptions } from "../TcpOptions.js"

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
  | "wrong-version" // the peer runs another version of Synod
  | "wrong-cluster"
  | "unknown-peer"
  | "handshake-timeout"
  | "handshake-aborted" // the other side closed the connection during the handshake
  | "untrusted" // no TLS, or another kind of it, or a certificate that the cluster's authority has not signed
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
  /**
   * Called for each message that this node drops instead of sending it, usually inside `send`. It must not throw.
   *
   * @since 0.3.0
   */
  readonly onDrop?: ((to: NodeId, message: M, reason: DropReason) => void) | undefined
  /**
   * Whether this endpoint still waits for a node. Meanwhile the network keeps a silent connection to it, so that a pause
   * of that node loses no message. A `silenceTimeoutMillis` in the options of the network takes precedence.
   *
   * @since 0.3.0
   */
  readonly waitsFor?: ((node: NodeId) => boolean) | undefined
  /**
   * Called once if this node has left the network for good, because another running process has its name. It must not
   * throw.
   *
   * @internal
   */
  readonly onDisplaced?: ((detail: string) => void) | undefined
  /**
   * Answers `Directory.inquire`.
   *
   * @internal
   */
  readonly onInquiry?: (question: string) => string | undefined
  /**
   * Until this ends, a network that has not begun to connect only makes and answers inquiries. So a process that may have the
   * name of a running node can find that out before it takes the connections of that node.
   *
   * @internal
   */
  readonly admitted?: Effect.Effect<void> | undefined
  /**
   * Options that must be equal at all nodes of this channel. A network between processes warns of a difference.
   *
   * @internal
   */
  readonly equalLimits?: { readonly [option: string]: number } | undefined
}

/**
 * What a node has declared on a channel. The object stays the same until the node declares something else.
 *
 * @since 0.2.0
 * @category models
 */
export interface PeerSpeech {
  /** The version of its network protocol. Nodes connect only if theirs are equal. */
  readonly protocol: number
  /**
   * What the bytes of its codec mean: `Codec.declaration`, or the description of its Schema. Undefined if the node does
   * not declare it, or has not joined yet.
   */
  readonly declaration: string | undefined
}

/** Lets the nodes of a channel find each other through a list that they keep themselves. */
export interface Directory {
  /** The address that this node publishes. */
  readonly address: Address
  /** False if the links pass through a server. */
  readonly hasAddresses?: boolean
  /** Whether only one of this node and the one with that address talks through a server, so that they cannot connect. */
  readonly isOfOtherKind?: (address: Address) => boolean
  /** Replaces the list. A network that meets strangers connects to these nodes. They still need the secret. */
  readonly list: (peers: ReadonlyMap<NodeId, Address | undefined>) => void
  /**
   * Call it at intervals. It forgets the peers that stay unlisted and disconnected. It keeps those that have used another
   * channel, unless `isComplete` says that the list serves all channels. It also serves the channels in `related`.
   */
  readonly sweep: (isComplete?: boolean, related?: ReadonlyArray<string>) => void
  /** The nodes in the settings of the network. */
  readonly configured: () => ReadonlyArray<readonly [NodeId, Address]>
  /** The nodes that this one can send to, and that have joined this channel. */
  readonly connected: () => ReadonlyArray<NodeId>
  /** True while peers report another process with the name of this node. One of the two is about to stop. */
  readonly hasTwin: () => boolean
  /** Asks `onInquiry` of the node at an address, without giving the name of this node. `onEnd` is called once. */
  readonly inquire: (node: NodeId, address: Address, text: string, onEnd: (answer: string | undefined) => void) => void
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
  /**
   * Whether so much waits for a node that a sender should wait too. If so, `onDrain` is called once, when there is room
   * or the node has become unreachable. Absent if the network drops nothing for lack of room.
   *
   * @since 0.3.0
   */
  readonly isBusy?: (to: NodeId, onDrain: () => void) => boolean
  /**
   * Whether a node has joined this channel and has not ended, however long it has been silent. Absent if the network
   * cannot know this.
   *
   * @since 0.3.0
   */
  readonly isRunning?: (node: NodeId) => boolean
  /**
   * Whether nothing listened at the address of a node at the last attempt to connect. Absent if the network cannot know
   * this.
   *
   * @since 0.3.0
   */
  readonly isAbsent?: (node: NodeId) => boolean
  /**
   * Whether the greetings of a new cluster pass, even to a node that is otherwise unreachable. Defaults to `reachable`.
   *
   * @internal
   */
  readonly canGreet?: (node: NodeId) => boolean
  /**
   * Whether a message that a node sent to this one now would leave. Absent if that is the same as `reachable`.
   *
   * @internal
   */
  readonly isReachedBy?: (node: NodeId) => boolean
  /**
   * Absent if nodes need no address.
   *
   * @internal
   */
  readonly directory?: Directory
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
  /**
   * Announces an endpoint that may set `admitted`, and whose preparation takes time. Call the result when that has ended.
   *
   * @internal
   */
  readonly expectEndpoint?: () => () => void
  /**
   * Why some peers cannot connect until an operator acts, with the remedy.
   *
   * @internal
   */
  readonly problem?: () => string | undefined
}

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
 * A node whose messages pass through a server, with the limits and the handshake of the TCP network. The nodes need no
 * addresses and open no ports.
 *
 * @since 0.2.0
 * @category models
 */
export interface BrokerOptions
  extends Pick<TcpOptions, "cluster" | "secret" | "insecurePlainMessages" | "node" | "limits" | "reconnect">
{
  /** The nodes to connect to, which may connect to this one. The own id may be among them. */
  readonly peers: ReadonlyArray<string>
  /** Peers that are known later. */
  readonly newPeers?: Stream.Stream<NodeId> | undefined
  /** Accepts other nodes that know the secret. Connected nodes tell each other about them. Defaults to false. */
  readonly meetsStrangers?: boolean | undefined
}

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
 * How a node proves to the server which user it is.
 *
 * @since 0.2.0
 * @category models
 */
export type NatsLogin =
  | { readonly user: string; readonly password: string }
  | { readonly token: string }
  /** The text of a credentials file, which holds a JWT and the seed of an NKey. */
  | { readonly credentials: string }
  /** The seed of an NKey. */
  | { readonly seed: string }

/**
 * @since 0.2.0
 * @category models
 */
export interface NatsOptions extends BrokerOptions {
  /**
   * Addresses such as `nats://10.0.0.1:4222`. The client connects to one of them, and to another one when that fails.
   */
  readonly servers: string | ReadonlyArray<string>
  readonly login?: NatsLogin | undefined
  /**
   * Requires TLS. `ca` is the authority to trust, `cert` and `key` are for a server that verifies its clients; all in
   * PEM. Default: TLS if the server offers it.
   */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string } | undefined
  /** The first tokens of all subjects. Default "synod". */
  readonly prefix?: string | undefined
}

/** Options with a checked id. */
export interface Identified {
  readonly node: NodeId
}
