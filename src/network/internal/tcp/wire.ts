/**
 * The state of one node on the network, and how it opens and accepts its connections: TCP sockets, or links through a
 * server (`packets`). A connection carries bytes in order, or ends.
 */
import type * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { Address, TlsOptions } from "../../TcpOptions.js"
import type { Deliveries, Inbox } from "../channels/inbox.js"
import type { PeerSchemas } from "../channels/peerSchemas.js"
import type { Admission } from "./Admission.js"
import type { Link } from "./connection.js"
import type { Contacts, Peers } from "./contacts.js"
import type { Twins } from "./twins.js"

/** The state that the listener, the connections and the endpoints of one node share. */
export interface Host extends Peers {
  readonly connect: Wire<never>["connect"]
  readonly hasAddresses: boolean
  readonly admission: Admission
  readonly contacts: Contacts
  readonly twins: Twins
  /** Why this node has left the network to another process with its name. */
  displacement?: string
  /** The functions to call immediately when a peer dials this node. */
  readonly awaited: Map<NodeId, () => void>
  /** The present certificates. */
  tls: TlsOptions | undefined
  /** Gives new ones to the listener. It throws if they cannot be used. */
  renew: (tls: TlsOptions) => void
  readonly inboxes: Map<string, Inbox>
  readonly peerSchemas: PeerSchemas
  readonly deliveries: Deliveries
  readonly sockets: Set<Link>
  /** Incoming connections before the end of their handshake, the oldest first. */
  readonly greeting: Map<string, Link>
  readonly isPaused: () => boolean
  /** Set when the Scope closes, or the node is displaced. Connections that end afterwards are not reported. */
  isClosing: boolean
}

export interface Wire<E> {
  /** Whether an address leads to only one process. */
  readonly hasAddresses: boolean
  /**
   * Starts to accept connections, and sets `host.port`. Succeeds with a function that stops accepting and then calls
   * `done`.
   */
  readonly listen: (host: Host, onLink: (link: Link) => void) => Effect.Effect<(done: () => void) => void, E>
  /** Opens a connection. `onOpen` is called when the handshake can start. */
  readonly connect: (host: Host, peer: NodeId, address: Address, onOpen: () => void, isInquiry?: boolean) => Link
}
