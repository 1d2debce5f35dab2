/**
 * How a network opens and accepts its connections: TCP sockets, or links through a server (`packets`). A connection
 * carries bytes in order, or ends.
 */
import type * as Effect from "effect/Effect"
import type * as Net from "node:net"
import type { Duplex } from "node:stream"
import type { NodeId } from "../../../core/NodeId.js"
import type { Address } from "../../Network.js"
import type { Host } from "./tcp.js"

/** A connection. The remote address and port identify its other end. */
export type Link = Duplex & Pick<Net.Socket, "remoteAddress" | "remotePort">

export interface Wire<E> {
  /**
   * Starts to accept connections, and sets `host.port`. Succeeds with a function that stops accepting and then calls
   * `done`.
   */
  readonly listen: (host: Host, onLink: (link: Link) => void) => Effect.Effect<(done: () => void) => void, E>
  /** Opens a connection. `onOpen` is called when the handshake can start. */
  readonly connect: (host: Host, peer: NodeId, address: Address, onOpen: () => void) => Link
}
