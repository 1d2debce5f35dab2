/** The peers of a channel whose nodes publish their addresses in a place of their own, such as a database. */
import * as Schema from "effect/Schema"
import { networkInterfaces } from "node:os"
import type { NodeId } from "../../../core/NodeId.js"
import type { Address } from "../../TcpOptions.js"
import type { Directory } from "../types.js"
import { PeerAddress } from "./addressBook.js"
import { controlChannel, isAnywhere, isLinkLocal } from "./controlMessages.js"
import { inquire } from "./inquiries.js"
import type { Host } from "./wire.js"

/** A peer is forgotten when this many sweeps in a row have found no use for it. */
const forgetAfterSweeps = 10

const isAddress = Schema.is(PeerAddress)

/** The address of every node whose links pass through a server. Its name is enough there. */
export const throughServer: Address = { host: "server", port: 1 }

const isThroughServer = ({ host, port }: Address): boolean => host === throughServer.host && port === throughServer.port

/** Replaces the address of all interfaces by the first one that another machine can use. IPv4 comes first. */
export const publishedOf = (own: Address, interfaces = networkInterfaces): Address => {
  if (!isAnywhere(own.host)) return own
  const usable = externalOf(interfaces)
  const found = usable.find(({ family }) => family === "IPv4") ?? (own.host === "::" ? usable[0] : undefined)
  return { host: found?.address ?? "127.0.0.1", port: own.port }
}

const externalOf = (interfaces: typeof networkInterfaces) => {
  try {
    return Object.values(interfaces()).flatMap((all) => all ?? [])
      .filter(({ address, internal }) => !internal && !isLinkLocal(address) && !address.startsWith("169.254."))
  } catch {
    return [] // some sandboxes refuse the call
  }
}

export const directoryOf = (host: Host, channel: string): Directory => {
  const { book, contacts, inbound, inboxes, ledger, options, outbound, peerSchemas } = host
  let address: Address | undefined
  let unused = new Map<NodeId, number>()

  const isOfOtherKind = (at: Address): boolean => isThroughServer(at) === host.hasAddresses
  const canDial = (at: Address | undefined): at is Address => isAddress(at) && !isOfOtherKind(at)

  /** Another channel could not find the peer again. */
  const mayHaveOtherUse = (peer: NodeId, related: ReadonlyArray<string>): boolean => {
    const declared = peerSchemas.channelsOf(peer).filter((name) => name !== controlChannel)
    return declared.length > 0
      ? declared.some((name) => name !== channel && !related.includes(name))
      : inboxes.size > 1 || options.addressFile !== undefined
  }

  return {
    get address() {
      return address ??= publishedOf(contacts.ownAddress)
    },
    hasAddresses: host.hasAddresses,
    isOfOtherKind,
    list: (peers) => {
      if (options.meetsStrangers !== true) return
      const before = contacts.lists.get(channel) ?? new Map<NodeId, undefined>()
      contacts.lists.set(channel, peers)
      for (const [peer, at] of peers) {
        if (!canDial(at) || book.isConfigured(peer)) continue
        const isNews = before.get(peer)?.host !== at.host || before.get(peer)?.port !== at.port
        if (book.hear(peer, at) || (isNews && !outbound.has(peer))) host.toDial(peer)
      }
    },
    configured: () => [...book.configuredPeers()].map((peer) => [peer, book.of(peer)[0]!]),
    connected: () => [...outbound.keys()].filter((peer) => peerSchemas.channelsOf(peer).includes(channel)),
    hasTwin: () => host.twins.isContested,
    inquire: (node, listed, text, onEnd) => {
      // a network with fixed peers dials no other node, and only at the addresses in its settings
      const at = options.meetsStrangers === true
        ? listed
        : node === options.node
        ? options.peers[node] ?? listed
        : book.of(node)[0]
      return !host.isClosing && canDial(at)
        ? inquire(host, { address: at, channel, node, text }, onEnd)
        : onEnd(undefined)
    },
    sweep: (isComplete = false, related = []) => {
      const strays = book.entries().filter(([peer]) =>
        !contacts.isListed(peer) && !inbound.has(peer) && !outbound.has(peer) &&
        (isComplete || !mayHaveOtherUse(peer, related))
      )
      unused = new Map(strays.map(([peer]) => [peer, (unused.get(peer) ?? 0) + 1]))
      for (const [peer, sweeps] of unused) {
        if (sweeps < forgetAfterSweeps) continue
        for (const table of [book, peerSchemas, ledger]) table.forget(peer)
        host.toDial(peer) // it finds no address, and ends
      }
    }
  }
}
