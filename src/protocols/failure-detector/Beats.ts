/**
 * The heartbeats of a node, and what it concludes from those of others. `Heartbeat` makes a protocol of them.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, NodeContext, Outbox, Types } from "../../core/Protocol.js"
import type { Event, Request } from "./Detector.js"
import type { Estimate, Patience } from "./Patience.js"
import * as Patiences from "./Patience.js"

/**
 * A heartbeat: the incarnation of the node, and a number within it. It counts only if this pair is later than the last
 * one that was received.
 *
 * @since 0.1.0
 * @category models
 */
export interface Sign {
  /** 1 at the first start, and higher at each later one. 0 stands for a node that was never heard from. */
  readonly incarnation: number
  readonly sequence: number
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Peer extends Sign {
  /**
   * The number of ticks since the last heartbeat, or since the node has been watched. It does not grow while the peer
   * is suspected.
   */
  readonly silence: number
  readonly isSuspected: boolean
  readonly estimate: Estimate
}

/**
 * @since 0.1.0
 * @category models
 */
export interface State extends Sign {
  readonly self: NodeContext
  /** The watched nodes, without the node itself. */
  readonly peers: ReadonlyMap<NodeId, Peer>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Message =
  | ({ readonly _tag: "Beat" } & Sign)
  | { readonly _tag: "Ask"; readonly about: NodeId }
  /** `age` is the time since the heartbeat arrived, in milliseconds. */
  | ({ readonly _tag: "Heard"; readonly node: NodeId; readonly age: Millis } & Sign)
  | ({ readonly _tag: "Outdated" } & Sign)

/**
 * Only the incarnation is durable.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: State
  message: Message
  timer: "beat" | "tick"
  request: Request
  reply: "done"
  event: Event
  record: number
  durable: number
}>

/**
 * @since 0.1.0
 * @category models
 */
export interface Config {
  /** The time between two heartbeats, in whole milliseconds. */
  readonly interval: Millis
  readonly patience: Patience
  /**
   * The number of ticks in an interval. Time is known to one tick, and a suspicion comes at most two ticks late.
   * Defaults to 10.
   */
  readonly ticks?: number | undefined
  /**
   * From `before` milliseconds before a suspicion on, the node itself and `relays` others are asked at each tick.
   * Without this option no node is asked.
   */
  readonly ask?: { readonly before: Millis; readonly relays: number } | undefined
  /**
   * The number after which sequence numbers start again. The latest number is recognised within half of them. Defaults
   * to 2^32.
   */
  readonly sequences?: number | undefined
}

/** Sends the heartbeats of a node, and judges those of others. */
export class Beats {
  /**
   * If an interval is one tick, the tick is also the beat. This saves one timer, and the checker a fifth of the states.
   */
  readonly hasOwnBeat: boolean

  constructor(private readonly config: Config & { readonly sequences: number; readonly ticks: number }) {
    this.hasOwnBeat = config.ticks > 1
  }

  millisOf(ticks: number): Millis {
    return Math.floor(ticks * this.config.interval / this.config.ticks)
  }

  ticksOf(millis: Millis): number {
    return Math.ceil(millis * this.config.ticks / this.config.interval)
  }

  /** The first tick can follow a heartbeat immediately, so n ticks are a silence of more than n - 1 tick lengths. */
  private isSilentFor({ silence }: Peer, time: Millis): boolean {
    return (silence - 1) * this.config.interval >= time * this.config.ticks
  }

  isLater(one: Sign, other: Sign): boolean {
    if (one.incarnation !== other.incarnation) return one.incarnation > other.incarnation
    const ahead = (one.sequence - other.sequence + this.config.sequences) % this.config.sequences
    return ahead > 0 && ahead < this.config.sequences / 2
  }

  beat(state: State, to: Iterable<NodeId>, out: Outbox<Words>): State {
    const { incarnation } = state
    const sequence = (state.sequence + 1) % this.config.sequences
    for (const peer of to) out.send(peer, { _tag: "Beat", incarnation, sequence })
    return { ...state, sequence }
  }

  onBeat(state: State, out: Outbox<Words>): State {
    if (this.hasOwnBeat) out.setTimer("beat", this.config.interval)
    if (this.config.ask !== undefined) {
      for (const [node, { isSuspected }] of state.peers) {
        if (isSuspected) askOthers(state, node, this.config.ask.relays, out) // the link from this node alone may be broken
      }
    }
    return this.beat(state, state.peers.keys(), out)
  }

  onTick(state: State, out: Outbox<Words>): State {
    out.setTimer("tick", this.config.interval / this.config.ticks)
    const peers = new Map<NodeId, Peer>()
    for (const [node, before] of state.peers) {
      if (before.isSuspected) {
        peers.set(node, before)
        continue
      }
      const peer = { ...before, silence: before.silence + 1 }
      const limit = Patiences.limit(peer.estimate)
      const isSuspected = this.isSilentFor(peer, limit)
      if (isSuspected) out.emit({ _tag: "Suspect", node })
      else if (this.config.ask !== undefined && this.isSilentFor(peer, limit - this.config.ask.before)) {
        out.send(node, { _tag: "Ask", about: node })
        askOthers(state, node, this.config.ask.relays, out)
      }
      peers.set(node, isSuspected ? { ...peer, isSuspected } : peer)
    }
    const next = { ...state, peers }
    return this.hasOwnBeat ? next : this.onBeat(next, out)
  }

  /** Records a heartbeat that some node received `age` ticks ago. */
  hear(
    state: State,
    node: NodeId,
    { incarnation, sequence }: Sign,
    age: number,
    out: Outbox<Words>
  ): State {
    const peer = state.peers.get(node)
    if (peer === undefined || !this.isLater({ incarnation, sequence }, peer)) return state
    const { estimate, isSuspected, silence } = peer
    if (this.isSilentFor({ ...peer, silence: age + 1 }, Patiences.limit(estimate))) return state
    if (isSuspected) out.emit({ _tag: "Trust", node })
    return {
      ...state,
      peers: new Map(state.peers).set(node, {
        incarnation,
        sequence,
        silence: isSuspected ? age : Math.min(silence, age),
        isSuspected: false,
        // a new incarnation tells nothing about the rhythm, and does not prove that the suspicion was wrong
        estimate: incarnation === peer.incarnation
          ? this.config.patience.heard(estimate, this.millisOf(Math.max(0, silence - age)), isSuspected)
          : estimate
      })
    }
  }
}

const askOthers = ({ peers }: State, about: NodeId, relays: number, out: Outbox<Words>): void => {
  const others = [...peers].filter(([node, { isSuspected }]) => node !== about && !isSuspected)
  const first = out.choose(others.length, "relay")
  for (let i = 0; i < Math.min(relays, others.length); i++) {
    out.send(others[(first + i) % others.length]![0], { _tag: "Ask", about })
  }
}
