/**
 * The addresses of a node's peers. A configured peer has the address of the configuration. Any other peer has a few
 * addresses: the one where it was last seen comes first, then those that it or other nodes named. The node tries them
 * in turn, so a wrong address costs only time.
 */
import * as Schema from "effect/Schema"
import type { NodeId } from "../../../core/NodeId.js"
import type { Address } from "../../TcpOptions.js"

/** Maximum number of peers beyond the configuration. A new peer replaces the one that was heard of longest ago. */
const maxLearned = 256
const maxAddresses = 4

/** An address of a peer, as nodes exchange and store it. */
export const PeerAddress = Schema.Struct({
  host: Schema.String.check(Schema.isPattern(/^[^\s\0]{1,255}$/)),
  port: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 65_535 }))
})

const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port

export class AddressBook {
  private readonly configured = new Map<NodeId, ReadonlyArray<Address>>()
  /** The peer that was heard of longest ago comes first. */
  private readonly learned = new Map<NodeId, ReadonlyArray<Address>>()

  /** `onChange` is called when `entries` has changed. */
  constructor(private readonly onChange: () => void) {}

  /** Empty for an unknown peer. */
  of(peer: NodeId): ReadonlyArray<Address> {
    return this.configured.get(peer) ?? this.learned.get(peer) ?? []
  }

  isConfigured(peer: NodeId): boolean {
    return this.configured.has(peer)
  }

  configuredPeers(): Iterable<NodeId> {
    return this.configured.keys()
  }

  configure(peer: NodeId, address: Address): void {
    this.configured.set(peer, [address])
    if (this.learned.delete(peer)) this.onChange()
  }

  /** Records where a peer was seen. Returns true if it was last seen at another address, or never. */
  see(peer: NodeId, address: Address): boolean {
    const [last] = this.of(peer)
    const isNew = last === undefined || !isSame(last, address)
    this.learn(peer, isNew, (others) => [address, ...others])
    return isNew && !this.configured.has(peer)
  }

  /** Records an address that another node named. Returns true if the peer was unknown. */
  hear(peer: NodeId, address: Address): boolean {
    const known = this.of(peer)
    const isNew = !known.some((other) => isSame(other, address))
    this.learn(peer, isNew, ([seen = address, ...others]) => [seen, address, ...others])
    return known.length === 0
  }

  forget(peer: NodeId): void {
    if (this.learned.delete(peer)) this.onChange()
  }

  private learn(
    peer: NodeId,
    isNew: boolean,
    change: (addresses: ReadonlyArray<Address>) => ReadonlyArray<Address>
  ): void {
    if (this.configured.has(peer)) return
    const before = this.of(peer)
    const addresses = isNew
      ? change(before).filter((one, i, all) => all.findIndex((other) => isSame(one, other)) === i)
      : before
    this.learned.delete(peer)
    this.learned.set(peer, addresses.slice(0, maxAddresses))
    const [oldest] = this.learned.keys()
    if (oldest !== undefined && this.learned.size > maxLearned) this.learned.delete(oldest)
    if (isNew) this.onChange()
  }

  /** The learned addresses, to be kept for a restart. */
  entries(): ReadonlyArray<readonly [NodeId, ReadonlyArray<Address>]> {
    return [...this.learned]
  }

  /** Restores the result of `entries`. */
  restore(entries: ReadonlyArray<readonly [NodeId, ReadonlyArray<Address>]>): void {
    for (const [peer, addresses] of entries) this.learn(peer, true, () => addresses)
  }
}
