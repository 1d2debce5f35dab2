/**
 * A simple failure detector, as a baseline. It compares a timeout with the system clock every 250 ms, and suspects a
 * node after `threshold` consecutive timeouts.
 */
import type { FailureDetectorProtocol, NodeId } from "synod"
import type { Protocol, Types } from "synod/core/Protocol"

interface Peer {
  readonly heardAt: number
  readonly late: number
}

export type Words = Types<{
  state: { readonly peers: ReadonlyMap<NodeId.NodeId, Peer> }
  message: "beat"
  timer: "beat" | "check"
  event: FailureDetectorProtocol.Detector.Event
}>

export const simpleTimeout = (timeout: number, threshold: number) => (clock: () => number): Protocol<Words> => ({
  name: "simple timeout",
  start: ({ id, nodes }, _, out) => {
    out.setTimer("beat", 0)
    out.setTimer("check", 250)
    return { peers: new Map(nodes.filter((node) => node !== id).map((node) => [node, { heardAt: clock(), late: 0 }])) }
  },
  onMessage: ({ peers }, from, _, out) => {
    if (peers.get(from)!.late >= threshold) out.emit({ _tag: "Trust", node: from })
    return { peers: new Map(peers).set(from, { heardAt: clock(), late: 0 }) }
  },
  onTimer: (state, timer, out) => {
    if (timer === "beat") {
      for (const peer of state.peers.keys()) out.send(peer, "beat")
      out.setTimer("beat", 1_000)
      return state
    }
    const peers = new Map<NodeId.NodeId, Peer>()
    for (const [node, peer] of state.peers) {
      const late = clock() - peer.heardAt > timeout ? peer.late + 1 : 0
      if (late === threshold) out.emit({ _tag: "Suspect", node })
      peers.set(node, { ...peer, late })
    }
    out.setTimer("check", 250)
    return { peers }
  }
})
