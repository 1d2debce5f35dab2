/**
 * The options and limits of a node on TCP, for `Network.layerTcp`.
 *
 * @since 0.2.0
 */
import type * as Schedule from "effect/Schedule"
import type * as Stream from "effect/Stream"
import type { NodeId } from "../core/NodeId.js"

/**
 * The address of a TCP listener.
 *
 * @since 0.1.0
 * @category models
 */
export interface Address {
  readonly host: string
  readonly port: number
}

/**
 * The limits of the TCP network.
 *
 * @since 0.1.0
 * @category models
 */
export interface TcpLimits {
  /** Maximum size of a sent or received frame. Defaults to 16 MiB. */
  readonly maxFrameBytes: number
  /** Maximum number of bytes that wait for one peer. Further messages are dropped. Defaults to 32 MiB. */
  readonly maxBufferedBytes: number
  /** Maximum number of bytes that are read from one connection in one turn of the event loop. Defaults to 1 MiB. */
  readonly maxReadBytesPerTurn: number
  /** Maximum number of inbound connections, authenticated or not. Defaults to 1,024. */
  readonly maxConnections: number
  /** Maximum number of inbound connections in their handshake. Another one closes the oldest. Defaults to 128. */
  readonly maxHandshakes: number
  /** Maximum number of channels on one connection. Defaults to 256. */
  readonly maxChannels: number
  /** Maximum duration of a handshake in milliseconds. Defaults to 5,000. */
  readonly handshakeTimeoutMillis: number
  /**
   * How long a connection may be silent before it is closed, in milliseconds. Both sides send a heartbeat three times
   * in this interval. Time during which this process is paused, or a paused endpoint does not read, does not count. For
   * a peer with longer heartbeats the limit is three times its own interval. Defaults to 1,500. By default a
   * connection also stays open while the actor systems of both nodes have a session.
   */
  readonly silenceTimeoutMillis: number
  /**
   * How long closing the layer waits until the peers have read the last messages, in milliseconds. It does not wait for
   * a silent peer longer than `silenceTimeoutMillis`. Defaults to 5,000.
   *
   * @since 0.3.0
   */
  readonly closeTimeoutMillis?: number | undefined
}

/**
 * TLS with certificates on both sides, in PEM. The names in certificates are not compared, because nodes move: the
 * secret proves the identity of a node.
 *
 * @since 0.1.0
 * @category models
 */
export interface TlsOptions {
  readonly key: string
  readonly cert: string
  /** The certificate of the cluster's authority. No other one is trusted. */
  readonly ca: string
}

/**
 * The options of one node on TCP. A pair of nodes has two connections, one for the messages in each direction.
 *
 * @since 0.1.0
 * @category models
 */
export interface TcpOptions {
  /** The name of the cluster. Nodes of other clusters are refused. */
  readonly cluster: string
  /**
   * A secret that all nodes of the cluster share. It proves membership in both directions, and encrypts all
   * connections. It has at least 16 characters: `openssl rand -hex 32` makes one.
   */
  readonly secret: string
  /**
   * Sends messages as plain text, which others on the network can read and forge. It is for Bun and Deno, which cannot
   * encrypt with a secret, and for a mesh that encrypts. Either all nodes have it or none.
   *
   * @since 0.9.0
   */
  readonly insecurePlainMessages?: boolean | undefined
  /** Encrypts with certificates instead of the secret. Either all nodes have it or none. */
  readonly tls?: TlsOptions | undefined
  /** Certificates that replace those of `tls` for new connections. Invalid ones are logged and not used. */
  readonly newTls?: Stream.Stream<TlsOptions> | undefined
  readonly node: string
  /** The address to listen on. Port 0 takes a free port, which `onListen` reports. */
  readonly listen: Address
  readonly onListen?: ((address: Address) => void) | undefined
  /** The addresses of the nodes to connect to, which may also connect to this one. The own id may be among them. */
  readonly peers: { readonly [node: string]: Address }
  /** Peers that become known later, or change their address. */
  readonly newPeers?: Stream.Stream<readonly [NodeId, Address]> | undefined
  /**
   * Whether nodes that know the secret are accepted, although they are not among the peers. Connected nodes exchange
   * the addresses of others, so a new node needs to know only one of them. Defaults to false.
   */
  readonly meetsStrangers?: boolean | undefined
  /** A file that keeps the addresses that `meetsStrangers` has learned. Without it, a restart forgets them. */
  readonly addressFile?: string | undefined
  readonly limits?: Partial<TcpLimits> | undefined
  /**
   * The delays between attempts to connect. It starts again after a connection that lasted a second, and ends when the
   * peer connects to this node. Defaults to 50 ms, doubling to 400 ms, with jitter.
   */
  readonly reconnect?: Schedule.Schedule<unknown> | undefined
}
