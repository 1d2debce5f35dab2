/**
 * Known bugs of failure detectors, planted in the detector by heartbeats. Each one is a mistake in published
 * pseudo-code, or a missing rule.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { Opinion } from "../../../protocols/failure-detector/Detector.js"
import type { Config, Peer, State, Words } from "../../../protocols/failure-detector/Heartbeat.js"
import * as Heartbeat from "../../../protocols/failure-detector/Heartbeat.js"
import * as Patience from "../../../protocols/failure-detector/Patience.js"

/**
 * The parts that a bug may change.
 *
 * @since 0.1.0
 * @category models
 */
export interface Planted {
  readonly protocol: Protocol<Words>
  readonly opinion: (state: State, node: NodeId) => Opinion
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Bug {
  readonly says: string
  readonly plant: (config: Config) => Planted
}

/** A detector with a changed protocol. */
const changed = (says: string, change: (right: Protocol<Words>, config: Config) => Partial<Protocol<Words>>): Bug => ({
  says,
  plant: (config) => {
    const right = Heartbeat.protocol(config)
    return { protocol: { ...right, ...change(right, config) }, opinion: Heartbeat.opinion }
  }
})

const withPeers = (state: State, change: (peer: Peer) => Peer): State => ({
  ...state,
  peers: new Map([...state.peers].map(([node, peer]) => [node, change(peer)]))
})

/**
 * The bugs by name.
 *
 * @since 0.1.0
 * @category constants
 */
export const bugs = {
  "refreshes-the-receiver": changed("a heartbeat proves that its receiver is up, not its sender", (right) => ({
    onMessage: (state, from, message, out) =>
      message._tag === "Beat" ? state : right.onMessage(state, from, message, out)
  })),
  "waits-for-a-first-beat": changed("a node that never sent a heartbeat is never suspected", (right) => ({
    onTimer: (state, timer, out) =>
      right.onTimer!(withPeers(state, (peer) => peer.incarnation === 0 ? { ...peer, silence: 0 } : peer), timer, out)
  })),
  "counts-checks": changed("each reading of the clock counts as a missed heartbeat", (right, { ticks = 10 }) => ({
    onTimer: (state, timer, out) =>
      right.onTimer!(
        timer === "tick"
          ? withPeers(state, (peer) => peer.isSuspected ? peer : { ...peer, silence: peer.silence + ticks - 1 })
          : state,
        timer,
        out
      )
  })),
  "repeats-itself": changed(
    "a suspected node is reported again at each tick, and trusted again without an event",
    (right) => ({
      onTimer: (state, timer, out) => {
        for (const [node, { isSuspected }] of state.peers) if (isSuspected) out.emit({ _tag: "Suspect", node })
        return right.onTimer!(state, timer, out)
      }
    })
  ),
  "never-grows": {
    says: "the timeout never grows, even if messages take longer",
    plant: (config) => ({
      protocol: Heartbeat.protocol({ ...config, patience: Patience.fixed(Patience.limit(config.patience.initial)) }),
      opinion: Heartbeat.opinion
    })
  },
  "watches-itself": changed("a node monitors itself, and never receives its own heartbeats", (right) => ({
    start: (self, durable, out) => {
      const state = right.start(self, durable, out)
      const [peer] = state.peers.values()
      return peer === undefined ? state : { ...state, peers: new Map(state.peers).set(self.id, peer) }
    }
  })),
  "late-beats-revive": changed("any heartbeat proves that a node is up, however old it is", (right) => ({
    onMessage: (state, from, message, out) => {
      const peer = state.peers.get(from)
      if (message._tag !== "Beat" || peer === undefined) return right.onMessage(state, from, message, out)
      const forgotten = new Map(state.peers).set(from, { ...peer, incarnation: 0, sequence: 0 })
      return right.onMessage({ ...state, peers: forgotten }, from, message, out)
    }
  })),
  "strangers-are-trusted": {
    says: "an unwatched node counts as trusted",
    plant: (config) => ({
      protocol: Heartbeat.protocol(config),
      opinion: (state, node) => state.peers.get(node)?.isSuspected === true ? "suspected" : "trusted"
    })
  },
  "trusts-the-clock": changed(
    "silence is measured by a clock that also runs while the node is paused",
    (right, { patience }) => {
      // the bug has its own timers; a driver accepts any
      const silent = (node: NodeId): Words["timer"] => ["silent", node] as unknown as Words["timer"]
      const limit = Patience.limit(patience.initial)
      return {
        onMessage: (state, from, message, out) => {
          if (message._tag === "Beat") out.setTimer(silent(from), limit)
          return right.onMessage(state, from, message, out)
        },
        onTimer: (state, timer, out) => {
          if (typeof timer === "string") return right.onTimer!(state, timer, out)
          const node: NodeId = timer[1]
          const peer = state.peers.get(node)
          if (peer === undefined || peer.isSuspected) return state
          out.emit({ _tag: "Suspect", node })
          return { ...state, peers: new Map(state.peers).set(node, { ...peer, isSuspected: true }) }
        }
      }
    }
  ),
  "asks-nobody": {
    says: "a node that cannot reach this one is suspected, although others hear it",
    plant: (config) => ({ protocol: Heartbeat.protocol({ ...config, ask: undefined }), opinion: Heartbeat.opinion })
  },
  "never-suspects": changed("a silent node is never suspected", (right) => ({
    onTimer: (state, timer, out) => right.onTimer!(withPeers(state, (peer) => ({ ...peer, silence: 0 })), timer, out)
  })),
  "never-trusts-again": changed("a suspected node is never trusted again", (right) => ({
    onMessage: (state, from, message, out) =>
      state.peers.get(from)?.isSuspected === true ? state : right.onMessage(state, from, message, out)
  }))
} satisfies { readonly [name: string]: Bug }
