/**
 * Plain and TLS sockets, from their creation until a handshake can start. A client that opens many connections without
 * sending data displaces only the oldest of those.
 */
import * as Effect from "effect/Effect"
import * as Net from "node:net"
import * as Tls from "node:tls"
import type { NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { NetworkListenError } from "../../NetworkError.js"
import type { Address } from "../../TcpOptions.js"
import type { Link } from "./connection.js"
import { acceptEncrypted, dialEncrypted, usesSharedKey } from "./encryption.js"
import type { Host, Wire } from "./wire.js"

const keepAliveInitialDelay = 5_000
const common = { noDelay: true, keepAlive: true, keepAliveInitialDelay }

const minVersion = "TLSv1.3"

const createServer = (host: Host, onSocket: (socket: Net.Socket) => void): Net.Server => {
  const { ledger, limits, tls } = host
  if (tls === undefined) {
    return Net.createServer(common, (socket) => {
      admit(host, socket)
      if (usesSharedKey(host.options)) acceptEncrypted(host, socket, onSocket)
      else onSocket(socket)
    })
  }
  const server = Tls.createServer({
    ...common,
    ...tls,
    minVersion,
    requestCert: true,
    rejectUnauthorized: true,
    handshakeTimeout: limits.handshakeTimeoutMillis
  }, onSocket)
  host.renew = (tls) => server.setSecureContext({ ...tls, minVersion })
  server.on("connection", (socket: Net.Socket) => admit(host, socket))
  server.on("tlsClientError", (error, socket) => {
    ledger.refuse("unknown", "untrusted", detailOf(error))
    socket.destroy()
  })
  return server
}

/** Identifies a connection. A TLS socket and the plain socket below it have the same ends. */
export const endsOf = ({ remoteAddress, remotePort }: Link): string => `${remoteAddress} ${remotePort}`

/** Accepts a connection whose handshake is not complete. Their number is limited. */
export const admit = ({ greeting, ledger, limits }: Host, socket: Link): void => {
  const ends = endsOf(socket)
  greeting.set(ends, socket)
  socket.once("close", () => {
    if (greeting.get(ends) === socket) greeting.delete(ends)
  })
  const [oldest] = greeting.values()
  if (oldest === undefined || greeting.size <= limits.maxHandshakes) return
  ledger.refuse("unknown", "too-many-connections")
  oldest.destroy()
}

/** `onOpen` is called when the socket is ready for the handshake. A host name is resolved again each time. */
const connect = (host: Host, peer: NodeId, address: Address, onOpen: () => void): Net.Socket => {
  const { ledger, options, tls } = host
  if (usesSharedKey(options)) return tuned(dialEncrypted(host, peer, address)).once("connect", onOpen)
  if (tls === undefined) return Net.connect({ ...common, ...address }, onOpen)
  const socket = Tls.connect({
    ...address,
    ...tls,
    minVersion,
    rejectUnauthorized: true, // otherwise NODE_TLS_REJECT_UNAUTHORIZED=0 would disable it
    checkServerIdentity: () => undefined // the authority signs only members, and the secret proves which member it is
  }, onOpen)
  socket.on("error", (error: NodeJS.ErrnoException) => {
    // an error with a system call concerns the network, not trust
    if (error.syscall === undefined) ledger.refuse(peer, "untrusted", detailOf(error))
  })
  return tuned(socket)
}

/** `Tls.connect` has no options for these. Without the first, a small write after another waits up to 40 ms. */
const tuned = (socket: Net.Socket): Net.Socket => socket.setNoDelay(true).setKeepAlive(true, keepAliveInitialDelay)

const listen = (
  host: Host,
  onSocket: (socket: Net.Socket) => void
): Effect.Effect<(done: () => void) => void, NetworkListenError> =>
  Microtask.callback((resume) => {
    const { listen: { host: name, port }, onListen } = host.options
    const server = createServer(host, onSocket)
    server.maxConnections = host.limits.maxConnections
    server.on("drop", () => host.ledger.refuse("unknown", "too-many-connections"))
    server.once(
      "error",
      (error: NodeJS.ErrnoException) =>
        resume(Effect.fail(new NetworkListenError({ host: name, port, code: error.code ?? error.message })))
    )
    server.listen({ host: name, port }, () => {
      // a later error no longer concerns the start; the listener continues
      server.on("error", (error) => host.ledger.refuse("unknown", "unreachable", error.message))
      const bound = server.address()
      if (bound !== null && typeof bound === "object") {
        host.port = bound.port
        onListen?.({ host: name, port: bound.port })
      }
      resume(Effect.succeed((done) => void server.close(done)))
    })
  })

export const sockets: Wire<NetworkListenError> = { hasAddresses: true, listen, connect }

/** Node.js refuses a certificate by closing the connection, so a reset has two possible causes. */
const detailOf = ({ code, message }: NodeJS.ErrnoException): string =>
  code === "ECONNRESET"
    ? `${message}: a node was busy or has stopped. If this repeats, check the certificates`
    : message
