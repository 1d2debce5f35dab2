/**
 * The nodes that this node is connected to, and the information about addresses and heartbeats that they exchange. See
 * `controlMessages` for the protocol.
 */
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import type { Address, TcpLimits, TcpOptions } from "../../TcpOptions.js"
import type { Ledger } from "../channels/counters.js"
import type { Inbox } from "../channels/inbox.js"
import type { Identified } from "../types.js"
import type { AddressBook } from "./addressBook.js"
import type { Link } from "./connection.js"
import { beats, controlChannel, controlCodec, type ControlMessage, forPeer, fromPeer } from "./controlMessages.js"
import type { Outbound } from "./outbound.js"

/** The time limit for a peer that has not yet sent its heartbeat interval. */
const unknownPatienceMillis = 15_000

/** A node's own address, and its peers with their addresses and connections. */
export interface Peers {
  readonly options: TcpOptions & Identified
  /** Distinguishes this network from others with the same node name. */
  readonly process: string
  readonly limits: TcpLimits
  readonly ledger: Ledger
  /** The port of the listener. 0 until it listens. */
  port: number
  readonly book: AddressBook
  /** Starts to dial a peer at its address in the address book, and closes earlier connections. */
  readonly toDial: (peer: NodeId) => void
  readonly inboxes: ReadonlyMap<string, Inbox>
  readonly outbound: Map<NodeId, Outbound>
  readonly inbound: Map<NodeId, Link>
}

export class Contacts {
  /** For connected peers, the milliseconds between two heartbeats. */
  private readonly rhythms = new Map<NodeId, number>()
  private readonly addresses = new Map<NodeId, Address>()
  /** The peers that have said goodbye, and have not connected since. */
  private readonly departed = new Set<NodeId>()
  /** The peers at whose address nothing listened at the last attempt. */
  readonly absent = new Set<NodeId>()
  /** The peers that have refused the last attempt, because they run another version of Synod. */
  readonly ofOtherVersion = new Set<NodeId>()
  /** For each channel with a `Directory`, the peers that it knows to be running. */
  readonly lists = new Map<string, ReadonlyMap<NodeId, Address | undefined>>()

  constructor(private readonly host: Peers) {}

  isListed(peer: NodeId): boolean {
    return [...this.lists.values()].some((list) => list.has(peer))
  }

  get ownAddress(): Address {
    const { options: { listen, node, peers }, port } = this.host
    const own = peers[node]
    return { host: own?.host ?? listen.host, port: own === undefined || own.port === 0 ? port : own.port }
  }

  /** How long a connection may be silent, in milliseconds. */
  patienceMillis(peer: string): number {
    const { limits, options } = this.host
    if (options.limits?.silenceTimeoutMillis === undefined && this.isAwaited(peer as NodeId)) return Infinity
    const rhythm = this.rhythms.get(peer as NodeId) // an unknown peer has no interval
    if (rhythm !== undefined) return Math.max(limits.silenceTimeoutMillis, beats * rhythm)
    return options.limits?.silenceTimeoutMillis ?? unknownPatienceMillis
  }

  private isAwaited(peer: NodeId): boolean {
    for (const { options } of this.host.inboxes.values()) if (options.waitsFor?.(peer) === true) return true
    return false
  }

  /** A peer has dialled this node. `port` is where it listens, or 0 if it does not listen. */
  met(peer: NodeId, { remoteAddress }: Link, port: number): void {
    this.rhythms.delete(peer)
    this.departed.delete(peer)
    if (remoteAddress === undefined || port === 0) return
    const address = { host: remoteAddress, port }
    if (this.host.options.meetsStrangers === true && this.host.book.see(peer, address)) this.host.toDial(peer)
    this.introduce(peer, address)
  }

  /** This node has dialled a peer. */
  reached(peer: NodeId): void {
    const { inbound, options: { node }, outbound } = this.host
    this.ofOtherVersion.delete(peer)
    const nodes: Array<readonly [NodeId, Address]> = [[node, this.ownAddress]]
    for (const other of new Set([...inbound.keys(), ...outbound.keys()])) {
      const address = this.addresses.get(other) ?? this.host.book.of(other)[0]
      if (other !== peer && address !== undefined) nodes.push([other, address])
    }
    this.tell(peer, nodes)
    for (const channel of this.host.inboxes.keys()) this.tellLimits(peer, channel)
  }

  /** Of two nodes, at least the one that has joined the channel first compares the limits. */
  tellLimits(peer: NodeId, channel: string): void {
    const own = this.limitsOf(channel).map(([option, value]) => [option, String(value)] as const)
    if (own.length > 0) this.tell(peer, [], { limits: { channel, values: Object.fromEntries(own) } })
  }

  private limitsOf(channel: string): ReadonlyArray<readonly [string, number]> {
    const own = this.host.inboxes.get(channel)?.options.equalLimits
    return own === undefined ? [] : Object.entries({ ...own, maxFrameBytes: this.host.limits.maxFrameBytes })
  }

  private compare(peer: NodeId, { channel, values }: NonNullable<ControlMessage["limits"]>): void {
    const { ledger, options: { node } } = this.host
    for (const [option, own] of this.limitsOf(channel)) {
      const other = Number(values[option] ?? own)
      if (other === own) continue
      ledger.warnOnce(peer, `${option} is ${own} at ${node} and ${other} at ${peer}. Give all nodes the same value`)
    }
  }

  /** Tells the connected peers that this node closes its network. */
  leave(): void {
    for (const peer of this.host.outbound.keys()) this.tell(peer, [], { isLeaving: true })
  }

  hasLeft(peer: NodeId): boolean {
    return this.departed.has(peer)
  }

  /** The address book no longer has this peer. */
  forget(peer: NodeId): void {
    if (this.host.inbound.has(peer)) return
    for (const known of [this.rhythms, this.addresses, this.departed, this.absent, this.ofOtherVersion]) {
      known.delete(peer)
    }
  }

  private introduce(peer: NodeId, address: Address): void {
    this.addresses.set(peer, address)
    for (const other of this.rhythms.keys()) if (other !== peer) this.tell(other, [[peer, address]])
  }

  private tell(peer: NodeId, nodes: ReadonlyArray<readonly [NodeId, Address]>, more?: Partial<ControlMessage>): void {
    const { limits, options, outbound } = this.host
    const writer = outbound.get(peer)
    if (writer === undefined) return
    const beatMillis = limits.silenceTimeoutMillis / beats
    const addresses = forPeer(nodes, options.node, writer.remoteHost)
    writer.send(controlChannel, controlCodec, { beatMillis, nodes: addresses, ...more })
  }

  hear(from: NodeId, { beatMillis, isLeaving, limits, nodes }: ControlMessage): void {
    const { book, inbound, options } = this.host
    const host = inbound.get(from)?.remoteAddress
    if (host === undefined) return // the connection has ended in the meantime
    this.rhythms.set(from, beatMillis)
    if (isLeaving === true) this.departed.add(from)
    if (limits !== undefined) this.compare(from, limits)
    for (const [node, told] of Object.entries(nodes)) {
      if (!isNodeId(node) || node === options.node) continue
      const address = fromPeer(told, host, node === from)
      if (options.meetsStrangers === true && book.hear(node, address)) this.host.toDial(node)
      if (node === from) this.introduce(node, address)
    }
  }
}
