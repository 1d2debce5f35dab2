/** The latest declarations that the peers of a node have sent. They are kept while a peer is disconnected. */
import type { NodeId } from "../../../core/NodeId.js"
import type { PeerSpeech } from "../types.js"
import { ownVersion } from "../version.js"

/** Maximum number of peers. A further one replaces the one that was heard of longest ago. */
const mostPeers = 1_024
const mostChannels = 256

/** Stands for every channel that a peer has not declared. */
const undeclared: PeerSpeech = { protocol: ownVersion, declaration: undefined }

const keep = <K, V>(map: Map<K, V>, key: K, value: V, most: number): void => {
  map.delete(key)
  map.set(key, value)
  if (map.size > most) map.delete(map.keys().next().value!)
}

export class PeerSchemas {
  /** For each peer, its channels. */
  private readonly peers = new Map<NodeId, Map<string, PeerSpeech>>()

  /** A connection is established. */
  meet(node: NodeId): void {
    keep(this.peers, node, this.peers.get(node) ?? new Map(), mostPeers)
  }

  /** A connected peer sent a declaration. */
  hear(node: NodeId, channel: string, declaration: string | undefined): void {
    const channels = this.peers.get(node)
    if (channels === undefined) return
    const before = channels.get(channel)
    const isSame = before !== undefined && before.declaration === declaration
    keep(channels, channel, isSame ? before : { protocol: ownVersion, declaration }, mostChannels)
  }

  channelsOf(node: NodeId): ReadonlyArray<string> {
    return [...this.peers.get(node)?.keys() ?? []]
  }

  forget(node: NodeId): void {
    this.peers.delete(node)
  }

  /** Returns the same object until the peer sends another declaration. */
  of(node: NodeId, channel: string): PeerSpeech | undefined {
    const channels = this.peers.get(node)
    return channels && (channels.get(channel) ?? undeclared)
  }
}
