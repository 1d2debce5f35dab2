/**
 * SWIM with the additions of Lifeguard: each node probes one other node in each period, so the load of a node does not
 * grow with the group.
 *
 * Guarantee: completeness: eventually all correct nodes suspect a crashed node forever. Each node is probed at least
 * once in 2 n - 1 periods, and news spread in O(log n) periods with high probability. Accuracy is a matter of
 * probability: an accused node is suspected only if it does not object in time.
 * Model: crashes and recovery. Messages may be lost, delayed, repeated and reordered.
 * Non-goals: nodes that lie; nodes that join by themselves.
 * ```
 * a -> b          Ping                     to one node in each period, in a random order that is drawn again after each round
 * b -> a          Ack
 * a -> c -> b     Relay, Ping              without an Ack in time, some others try; by Relaying, c tells a that c hears a
 * b -> c -> a     Ack, Ack                 without these either, b is accused, and the news travel on all messages
 * b -> all        alive, incarnation + 1   b learns of it and objects
 * ```
 * Lifeguard: a node that misses answers doubts itself first (`health`) and waits longer. An accusation is confirmed
 * sooner if more nodes accuse independently. An accused node is told so in the next message to it. Time is counted in
 * own ticks, as in `Heartbeat`.
 * Source: Das, Gupta and Motivala, "SWIM", DSN 2002; Dadgar, Phillips and Currey, "Lifeguard", DSN 2018.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, NodeContext, Outbox, Protocol, Types } from "../../core/Protocol.js"
import type { Detector, Event, Opinion, Request } from "./Detector.js"
import { make } from "./Detector.js"
import type { Member, Members, Rumour } from "./SwimMembers.js"
import { hear, tell, tellingsIn } from "./SwimMembers.js"

/**
 * The probe of this period.
 *
 * @since 0.1.0
 * @category models
 */
export interface Probe {
  readonly target: NodeId
  /** The number of relays that have not confirmed that they hear this node. */
  readonly unheard: number
}

/**
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly incarnation: number
  readonly members: Members
  /** The nodes to probe next, in order. */
  readonly turns: ReadonlyArray<NodeId>
  /** The number of the probe. Answers to earlier ones do not count. */
  readonly round: number
  /** Undefined after it was answered. */
  readonly probe: Probe | undefined
  /** The number of ticks in this period. */
  readonly age: number
  /** 0 means healthy. All timeouts of this node are multiplied by health + 1. */
  readonly health: number
}

/**
 * `origin` is the probing node, in its round `round`.
 *
 * @since 0.1.0
 * @category models
 */
export type Message =
  & { readonly origin: NodeId; readonly round: number; readonly rumours: ReadonlyArray<Rumour> }
  & (
    | { readonly _tag: "Ping" | "Ack" | "Relaying" }
    | { readonly _tag: "Relay"; readonly target: NodeId }
  )

/**
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: State
  message: Message
  timer: "tick"
  request: Request
  reply: "done"
  event: Event
}>

/**
 * @since 0.1.0
 * @category models
 */
export interface Config {
  /** The period in whole milliseconds. */
  readonly interval: Millis
  /**
   * The number of ticks in a period. After a third of them, other nodes are asked to probe. At least 3. Defaults to 10.
   */
  readonly ticks?: number | undefined
  /** The number of other nodes that are asked to probe. Defaults to 3. */
  readonly relays?: number | undefined
  /**
   * The number of periods after which an accusation is confirmed: `most` if no other node accuses, and `least` if
   * `accusers` others do. Defaults to 2, 6 and 3.
   */
  readonly suspicion?: { readonly least: number; readonly most: number; readonly accusers: 1 | 2 | 3 } | undefined
}

const newcomer: Member = { status: "alive", incarnation: 0, accusers: [], age: 0, tellings: 0 }

/** The worst value of Lifeguard's local health. */
const worst = 7

/** log(c + 1) / log(k + 1) in thousandths, for c = 0 to k accusers in addition to the first. */
const confirmed: { readonly [k: number]: ReadonlyArray<number> } = {
  0: [1_000],
  1: [0, 1_000],
  2: [0, 631, 1_000],
  3: [0, 500, 792, 1_000]
}

/**
 * Creates the protocol. Throws a `RangeError` for an invalid time.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = (config: Config): Protocol<Words> => {
  const { interval, relays = 3, suspicion = { least: 2, most: 6, accusers: 3 }, ticks = 10 } = config
  if (!(Number.isInteger(interval) && interval > 0 && Number.isInteger(ticks) && ticks >= 3)) {
    throw new RangeError(
      `swim: invalid period: ${interval} ms in ${ticks} ticks. Both must be positive integers, with at least 3 ticks`
    )
  }
  if (!(suspicion.least > 0 && suspicion.most >= suspicion.least)) {
    throw new RangeError(
      `swim: the duration of a suspicion is invalid: from ${suspicion.least} to ${suspicion.most} periods`
    )
  }
  const probing = new Probing({ interval, relays, suspicion, ticks })

  return {
    name: "swim",
    start: (self, _, out) => {
      out.setTimer("tick", 0, interval / ticks) // the periods of different nodes need not start together
      return {
        self,
        incarnation: 0,
        members: new Map(self.nodes.filter((node) => node !== self.id).map((node) => [node, newcomer])),
        turns: [],
        round: 0,
        probe: undefined,
        age: ticks - 1, // the first period starts at the first tick
        health: 0
      }
    },
    onMessage: (before, from, message, out) => {
      const { origin, round } = message
      let state = before
      for (const rumour of message.rumours) state = probing.listen(state, rumour, out)
      switch (message._tag) {
        case "Ping":
          return probing.send(state, from, { _tag: "Ack", origin, round }, out)
        case "Relay": {
          state = probing.send(state, from, { _tag: "Relaying", origin, round }, out)
          return probing.send(state, message.target, { _tag: "Ping", origin, round }, out)
        }
        case "Relaying": {
          const { probe } = state
          if (probe === undefined || round !== state.round || probe.unheard === 0) return state
          return { ...state, probe: { ...probe, unheard: probe.unheard - 1 } }
        }
        case "Ack":
          if (origin !== state.self.id) return probing.send(state, origin, { _tag: "Ack", origin, round }, out)
          return round === state.round && state.probe !== undefined ? { ...state, probe: undefined } : state
      }
    },
    onTimer: (state, _, out) => probing.onTick(state, out),
    onRequest: (state, id, { _tag, node }, out) => {
      out.reply(id, "done")
      if (node === state.self.id || state.members.has(node) === (_tag === "Watch")) return state
      const members = new Map(state.members)
      if (_tag === "Watch") members.set(node, newcomer)
      else members.delete(node)
      const probe = state.probe?.target === node ? undefined : state.probe
      return { ...state, members, probe, turns: state.turns.filter((other) => other !== node) }
    }
  }
}

type Settings = { readonly [Name in keyof Config]-?: NonNullable<Config[Name]> }

/** Probes a node in each period, and spreads what is known about all. */
class Probing {
  constructor(private readonly config: Settings) {}

  /** The number of further accusers to wait for. A small group may have fewer that could accuse. */
  private further({ members }: State): number {
    return Math.min(this.config.suspicion.accusers, Math.max(0, members.size - 1))
  }

  private isConfirmed({ accusers, age }: Member, k: number): boolean {
    const { least, most } = this.config.suspicion
    const share = confirmed[k]![Math.min(k, accusers.length - 1)]!
    return age * 1_000 >= this.config.ticks * (most * 1_000 - share * (most - least))
  }

  send(state: State, to: NodeId, message: Omit<Message, "rumours">, out: Outbox<Words>): State {
    const { incarnation, self } = state
    const [rumours, members] = tell(state.members, to, { node: self.id, status: "alive", incarnation })
    out.send(to, { ...message, rumours } as Message) // `Omit` loses the relation between `target` and `Relay`
    return members === state.members ? state : { ...state, members }
  }

  listen(state: State, rumour: Rumour, out: Outbox<Words>): State {
    const { incarnation, members, self } = state
    const { node } = rumour
    if (node === self.id) {
      if (rumour.status === "alive" || rumour.incarnation < incarnation) return state
      return { ...state, incarnation: rumour.incarnation + 1, health: Math.min(worst, state.health + 1) }
    }
    const before = members.get(node)
    if (before === undefined) return state
    const after = hear(before, rumour, 1 + this.further(state), tellingsIn(members.size + 1))
    if (after === before) return state
    if (after.status === "down" && before.status !== "down") out.emit({ _tag: "Suspect", node })
    if (after.status !== "down" && before.status === "down") out.emit({ _tag: "Trust", node })
    return { ...state, members: new Map(members).set(node, after) }
  }

  /** Records something about a node that this node has found out itself. */
  private declare(state: State, node: NodeId, status: "accused" | "down", out: Outbox<Words>): State {
    const { incarnation } = state.members.get(node)!
    return this.listen(state, { node, status, incarnation, by: state.self.id }, out)
  }

  onTick(before: State, out: Outbox<Words>): State {
    out.setTimer("tick", this.config.interval / this.config.ticks)
    let state = before
    for (const [node, member] of before.members) {
      if (member.status !== "accused") continue
      const older = { ...member, age: member.age + 1 }
      state = { ...state, members: new Map(state.members).set(node, older) }
      if (this.isConfirmed(older, this.further(state))) state = this.declare(state, node, "down", out)
    }
    const age = state.age + 1
    const patience = state.health + 1
    state = { ...state, age }
    if (age >= this.config.ticks * patience) return this.nextPeriod(state, out)
    const { probe } = state
    return probe !== undefined && age === Math.ceil(this.config.ticks / 3) * patience
      ? this.askOthers(state, probe, out)
      : state
  }

  private askOthers(before: State, probe: Probe, out: Outbox<Words>): State {
    const { members, round, self } = before
    const { target } = probe
    const others = [...members].flatMap(([node, { status }]) => node === target || status === "down" ? [] : [node])
    const first = out.choose(others.length, "relay")
    const asked = Math.min(this.config.relays, others.length)
    let state: State = { ...before, probe: { ...probe, unheard: asked } }
    for (let i = 0; i < asked; i++) {
      const relay: Omit<Message, "rumours"> & { readonly target: NodeId } = {
        _tag: "Relay",
        origin: self.id,
        round,
        target
      }
      state = this.send(state, others[(first + i) % others.length]!, relay, out)
    }
    return state
  }

  /** Evaluates the last probe, and starts the next one. */
  private nextPeriod(before: State, out: Outbox<Words>): State {
    const { health, members, probe, round } = before
    let state = before
    if (probe !== undefined) {
      // a node that is down is probed too, so that it learns that it is missed
      const isDown = members.get(probe.target)?.status === "down"
      state = this.declare(before, probe.target, "accused", out)
      const doubts = members.size === 1 ? 1 : probe.unheard
      if (!isDown) state = { ...state, health: Math.min(worst, health + doubts) }
    } else if (health > 0) state = { ...state, health: health - 1 }
    const [target, ...turns] = state.turns.length > 0 ? state.turns : shuffled([...members.keys()], out)
    if (target === undefined) return { ...state, age: 0 }
    const next: State = { ...state, age: 0, turns, round: round + 1, probe: { target, unheard: 0 } }
    return this.send(next, target, { _tag: "Ping", origin: state.self.id, round: next.round }, out)
  }
}

/** Returns the nodes in a random order. The benign choices keep the order. */
const shuffled = (nodes: Array<NodeId>, out: Outbox<Words>): ReadonlyArray<NodeId> => {
  for (let i = 0; i < nodes.length - 1; i++) {
    const j = i + out.choose(nodes.length - i, "turn")
    const node = nodes[i]!
    nodes[i] = nodes[j]!
    nodes[j] = node
  }
  return nodes
}

/**
 * Returns the opinion on another node. An accused node is trusted until the accusation is confirmed.
 *
 * @since 0.1.0
 * @category accessors
 */
export const opinion = ({ members }: State, node: NodeId): Opinion => {
  const status = members.get(node)?.status
  return status === undefined ? "unknown" : status === "down" ? "suspected" : "trusted"
}

/**
 * Returns SWIM as a detector. Throws a `RangeError` for an invalid time.
 *
 * @since 0.1.0
 * @category detectors
 */
export const swim = (config: Config): Detector<"Completeness", Words> =>
  make("Completeness", { protocol: protocol(config), opinion })
