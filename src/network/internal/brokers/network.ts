/** The network of a node whose connections are links through a server. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../../core/NodeId.js"
import { BrokerError } from "../../NetworkError.js"
import type { Link } from "../tcp/connection.js"
import { throughServer } from "../tcp/directory.js"
import { acceptEncrypted, dialEncrypted, protectionProblem, usesSharedKey } from "../tcp/encryption.js"
import { admit } from "../tcp/sockets.js"
import { makeLinked } from "../tcp/tcp.js"
import type { Wire } from "../tcp/wire.js"
import type { BrokerOptions, Identified, NetworkService } from "../types.js"
import type { PacketLink, Packets } from "./packets.js"

/** Fails if the options of a node are invalid. `server` appears in the error. */
export const checkOptions = (options: BrokerOptions, server: string): Effect.Effect<void, BrokerError> => {
  const detail = protectionProblem(options)
  return detail === undefined ? Effect.void : Effect.fail(new BrokerError({ server, reason: "options", detail }))
}

/** Lets a TLS socket take the place of the link below it. The link must outlive the bytes that the socket still holds. */
const inPlaceOf = (link: PacketLink, socket: Link): Link => {
  link.closesAtEnd = false
  socket.once("end", () => socket.destroy())
  return Object.defineProperties(socket, {
    remoteAddress: { value: link.remoteAddress },
    remotePort: { value: link.remotePort }
  })
}

/** `addressOf` returns the address at which a node accepts links. */
export const makeBrokered = (
  options: BrokerOptions & Identified,
  packets: Packets,
  addressOf: (node: NodeId) => string
): Effect.Effect<NetworkService, never, Scope.Scope> => {
  const wire: Wire<never> = {
    hasAddresses: false,
    listen: (host, onLink) =>
      Effect.sync(() => {
        host.port = throughServer.port
        // each process with this name gets the requests for a link, and the first that answers has it
        packets.takesOnlyInquiries = () => !host.admission.isGranted
        packets.onLink = (link) => {
          if (packets.links.size > host.limits.maxConnections) {
            host.ledger.refuse("unknown", "too-many-connections")
            return void link.destroy()
          }
          admit(host, link)
          if (usesSharedKey(options)) acceptEncrypted(host, link, (socket) => onLink(inPlaceOf(link, socket)))
          else onLink(link)
        }
        return (done) => {
          packets.onLink = undefined
          done()
        }
      }),
    connect: (host, peer, _address, onOpen, isInquiry) => {
      const link = packets.connect(addressOf(peer), onOpen, isInquiry)
      return usesSharedKey(options) ? inPlaceOf(link, dialEncrypted(host, peer, { socket: link })) : link
    }
  }
  const { newPeers, peers, ...others } = options
  return makeLinked({
    ...others,
    listen: throughServer,
    peers: Object.fromEntries(peers.map((peer) => [peer, throughServer])),
    newPeers: newPeers && Stream.map(newPeers, (peer) => [peer, throughServer] as const)
  }, wire)
}
