/** The latest declarations that the peers of a node have sent. They are kept while a peer is disconnected. */
import type { NodeId } from "../../../core/NodeId.js"
import type { PeerSpeech } from "../types.js"

/** Maximum number of peers. A further one replaces the one that was heard of longest ago. */
const mostPeers = 1_024
const mostChannels = 256

interface Known {
  /** For every channel without a declaration of the peer. */
  readonly fallback: PeerSpeech
  readonly channels: Map<string, PeerSpeech>
}

const keep = <K, V>(map: Map<K, V>, key: K, value: V, most: number): void => {
  map.delete(key)
  map.set(key, value)
  if (map.size > most) map.delete(map.keys().next().value!)
}

export class PeerSchemas {
  private readonly peers = new Map<NodeId, Known>()

  /** A connection is established. A peer of another release has not sent its declarations yet. */
  meet(node: NodeId, protocol: number): void {
    const known = this.peers.get(node)
    keep(
      this.peers,
      node,
      known?.fallback.protocol === protocol
        ? known
        : { fallback: { protocol, declaration: undefined }, channels: new Map() },
      mostPeers
    )
  }

  /** A connected peer sent a declaration. */
  hear(node: NodeId, channel: string, declaration: string | undefined): void {
    const known = this.peers.get(node)
    if (known === undefined) return
    const before = known.channels.get(channel)
    const { fallback: { protocol } } = known
    keep(
      known.channels,
      channel,
      before !== undefined && before.declaration === declaration ? before : { protocol, declaration },
      mostChannels
    )
  }

  channelsOf(node: NodeId): ReadonlyArray<string> {
    return [...this.peers.get(node)?.channels.keys() ?? []]
  }

  forget(node: NodeId): void {
    this.peers.delete(node)
  }

  /** Returns the same object until the peer sends another declaration. */
  of(node: NodeId, channel: string): PeerSpeech | undefined {
    const known = this.peers.get(node)
    return known?.channels.get(channel) ?? known?.fallback
  }
}
