/**
 * Failure detectors by heartbeats: with a fixed timeout, with a timeout that grows after each mistake, and phi-accrual.
 * They differ in their `Patience`.
 *
 * Guarantee: completeness in every time model: a crashed node is eventually suspected forever, after its last beats
 * have arrived. In synchronous rounds also strong accuracy (the class P). Under partial synchrony also eventual
 * accuracy, if the patience grows, or is longer than the interval and the delay together. On an asynchronous network no
 * accuracy.
 * Model: crashes with or without recovery. Messages may be lost, delayed, repeated and reordered.
 * Non-goals: nodes that lie; discovering the members (`Watch` and `Forget` set them).
 * ```
 * a -> all  Beat              at each interval
 * a -> b    Ask b             shortly before b would be suspected; b answers with a Beat
 * a -> c    Ask b             the same question to some others, which b may still reach; c answers with Heard if it has a later beat than a
 * a -> b    Outdated          a knows a later incarnation of b, so b takes a new one (its disk was wiped)
 * ```
 * Time is counted in ticks of the node's own timer, which is set again after it has fired. A node that was paused has
 * therefore not counted the time in which it could not receive, and does not suspect all others when it continues.
 * Asking for an opinion changes none.
 * Source: Chandra and Toueg, JACM 43(2), 1996; Aguilera, Chen and Toueg, WDAG 1997, for the incarnations.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, Protocol } from "../../core/Protocol.js"
import type { Config, Peer, State, Words } from "./Beats.js"
import { Beats } from "./Beats.js"
import type { Detector, Opinion } from "./Detector.js"
import { make } from "./Detector.js"
import type { Accrual } from "./Patience.js"
import * as Patiences from "./Patience.js"

export type { Config, Message, Peer, Sign, State, Words } from "./Beats.js"

/**
 * Creates the protocol. Throws a `RangeError` if the interval is not a positive integer, or the patience is shorter
 * than the interval.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = (config: Config): Protocol<Words> => {
  const { ask, interval, patience, sequences = 0x100000000, ticks = 10 } = config
  const shortest = Patiences.limit(patience.initial)
  if (!(Number.isInteger(interval) && interval > 0 && shortest >= interval)) {
    throw new RangeError(
      `heartbeat detector: the interval (${interval} ms) must be a positive integer and at most the ` +
        `shortest timeout (${shortest} ms)`
    )
  }
  if (!(Number.isInteger(ticks) && ticks > 0)) throw new RangeError(`ticks must be a positive integer, got ${ticks}`)
  const beats = new Beats({ ask, interval, patience, sequences, ticks })
  const stranger: Peer = { incarnation: 0, sequence: 0, silence: 0, isSuspected: false, estimate: patience.initial }

  return {
    name: "heartbeat detector",
    durable: { empty: 0, fold: (_, incarnation) => incarnation },
    start: (self, before, out) => {
      const incarnation = before + 1
      out.persist(incarnation)
      out.setTimer("tick", interval / ticks)
      if (beats.hasOwnBeat) out.setTimer("beat", interval)
      const peers = new Map(self.nodes.filter((node) => node !== self.id).map((node) => [node, stranger]))
      return beats.beat({ self, incarnation, sequence: 0, peers }, peers.keys(), out)
    },
    onMessage: (state, from, message, out) => {
      switch (message._tag) {
        case "Beat": {
          const known = state.peers.get(from)
          if (known !== undefined && beats.isLater(known, message)) {
            out.send(from, { _tag: "Outdated", incarnation: known.incarnation, sequence: known.sequence })
          }
          return beats.hear(state, from, message, 0, out)
        }
        case "Ask": {
          const { about } = message
          if (about === state.self.id) return beats.beat(state, [from], out)
          const peer = state.peers.get(about)
          if (peer === undefined || peer.isSuspected || peer.incarnation === 0) return state
          const { incarnation, sequence, silence } = peer
          out.send(from, { _tag: "Heard", node: about, age: beats.millisOf(silence), incarnation, sequence })
          return state
        }
        case "Heard":
          return beats.hear(state, message.node, message, beats.ticksOf(message.age), out)
        case "Outdated": {
          if (!beats.isLater(message, state)) return state
          const incarnation = message.incarnation + 1
          out.persist(incarnation)
          return { ...state, incarnation }
        }
      }
    },
    onTimer: (state, timer, out) => timer === "beat" ? beats.onBeat(state, out) : beats.onTick(state, out),
    onRequest: (state, id, { _tag, node }, out) => {
      out.reply(id, "done")
      if (node === state.self.id || state.peers.has(node) === (_tag === "Watch")) return state
      const peers = new Map(state.peers)
      if (_tag === "Watch") peers.set(node, stranger)
      else peers.delete(node)
      return { ...state, peers }
    }
  }
}

/**
 * Returns the opinion on another node. A node has no opinion on itself.
 *
 * @since 0.1.0
 * @category accessors
 */
export const opinion = ({ peers }: State, node: NodeId): Opinion => {
  const peer = peers.get(node)
  return peer === undefined ? "unknown" : peer.isSuspected ? "suspected" : "trusted"
}

/**
 * Returns a detector with a custom patience, for which only completeness is known.
 *
 * @since 0.1.0
 * @category detectors
 */
export const withPatience = (config: Config): Detector<"Completeness", Words> =>
  make("Completeness", { protocol: protocol(config), opinion })

/**
 * The options that all these detectors share.
 *
 * @since 0.1.0
 * @category models
 */
export type Options = Omit<Config, "patience">

/**
 * Returns recommended settings for an interval in milliseconds: a timeout of 1.9 intervals, with questions to the node
 * and three others in the last 0.3 of it. One lost beat, or a pause of 0.9 intervals, causes no mistake.
 *
 * @since 0.1.0
 * @category constants
 */
export const usual = (interval: Millis): Options & { readonly timeout: Millis } => ({
  interval,
  timeout: Math.ceil(1.9 * interval),
  ticks: 20,
  ask: { before: Math.ceil(0.3 * interval), relays: 3 }
})

/**
 * Returns a detector with a fixed timeout in milliseconds. `threshold` is the number of beats that must be missing
 * before a node is suspected. It defaults to 1, and each further beat adds an interval to the timeout. Under partial
 * synchrony the detector is only complete, because the delays are unknown.
 *
 * @since 0.1.0
 * @category detectors
 */
export const timeout = (
  { threshold = 1, timeout, ...options }: Options & {
    readonly timeout: Millis
    readonly threshold?: number | undefined
  }
): Detector<"Completeness", Words> =>
  make("Completeness", {
    protocol: protocol({ ...options, patience: Patiences.fixed(timeout + (threshold - 1) * options.interval) }),
    opinion
  })

/**
 * Returns a detector of class P, with a fixed timeout, for messages that take at most `delay` and nodes that never
 * pause. Times are in milliseconds. Throws a `RangeError` if the timeout is shorter than the interval and the delay
 * together.
 *
 * @since 0.1.0
 * @category detectors
 */
export const synchronous = (
  { delay, timeout, ...options }: Options & { readonly timeout: Millis; readonly delay: Millis }
): Detector<"P", Words> => {
  if (timeout < options.interval + delay) {
    throw new RangeError(
      `heartbeat detector: the timeout (${timeout} ms) must be at least interval + delay ` +
        `(${options.interval + delay} ms)`
    )
  }
  return make("P", { protocol: protocol({ ...options, patience: Patiences.fixed(timeout) }), opinion })
}

/**
 * Returns a detector whose timeout grows by half after each false suspicion, up to `most`. This must be more than the
 * longest interval and delay together. It shrinks again after 30 punctual heartbeats: see `Patience.growing`. Times are in milliseconds.
 *
 * @since 0.1.0
 * @category detectors
 */
export const adaptive = (
  { most, timeout, ...options }: Options & { readonly timeout: Millis; readonly most: Millis }
): Detector<"EventuallyP", Words> =>
  make("EventuallyP", {
    protocol: protocol({ ...options, patience: Patiences.growing(Patiences.fixed(timeout), most) }),
    opinion
  })

/**
 * Returns a phi-accrual detector: its timeout follows the rhythm in which beats arrive. Its accuracy is a matter of
 * probability. Use `adaptive` for a guarantee.
 *
 * @since 0.1.0
 * @category detectors
 */
export const phiAccrual = (
  { floor, pause, phi, window, ...options }: Options & Omit<Accrual, "interval">
): Detector<"Completeness", Words> =>
  make("Completeness", {
    protocol: protocol({
      ...options,
      patience: Patiences.accrual({ floor, interval: options.interval, pause, phi, window })
    }),
    opinion
  })
