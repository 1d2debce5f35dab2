/**
 * Snapshots of a running system: a transformer that records a state in which the system could have been, while the
 * protocol continues.
 *
 * Guarantee: the recorded parts are a consistent cut. No message is recorded as received without being recorded as
 * sent, and the messages in between are recorded in the channels. A quantity that every step preserves, such as money
 * or tokens, is complete in the cut.
 * Model: asynchronous, ordered channels that lose nothing, no crashes.
 * Message flow: Marker on every channel. At its first marker a node records itself and sends markers before anything
 * else. It records each other channel until its marker arrives.
 * Non-goals: several snapshots at a time; collecting the parts.
 * Source: Chandy and Lamport, Distributed snapshots (1985).
 *
 * @since 0.1.0
 */
import { nextState } from "../../core/internal/nextState.js"
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, Vocabulary } from "../../core/Protocol.js"

/**
 * The part of one node in the cut: its state, and the messages in the channels to it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Part<S, M> {
  readonly state: S
  readonly channels: ReadonlyArray<readonly [from: NodeId, messages: ReadonlyArray<M>]>
}

/**
 * `part` has what was recorded since the first marker. `open` has the channels whose marker has not arrived.
 *
 * @since 0.1.0
 * @category models
 */
export interface State<S, M> {
  readonly self: NodeContext
  readonly inner: S
  readonly part: Part<S, M> | undefined
  readonly open: ReadonlySet<NodeId>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Message<M> = { readonly _tag: "Marker" } | { readonly _tag: "Inner"; readonly message: M }

/**
 * The vocabulary of a protocol with snapshots. An event is the part of this node. Requests, replies and durable states
 * of the inner protocol are not supported.
 *
 * @since 0.1.0
 * @category models
 */
export interface Words<P extends Vocabulary> extends Vocabulary {
  readonly state: State<P["state"], P["message"]>
  readonly message: Message<P["message"]>
  readonly timer: { readonly _tag: "Snapshot" } | { readonly _tag: "Inner"; readonly timer: P["timer"] }
  readonly request: never
  readonly reply: never
  readonly event: Part<P["state"], P["message"]>
  readonly record: never
  readonly durable: undefined
}

/**
 * Adds snapshots to a protocol. `initiator` begins one snapshot, `when` milliseconds after it starts.
 *
 * @since 0.1.0
 * @category transformers
 */
export const snapshot = <P extends Vocabulary>(
  protocol: Protocol<P>,
  initiator: NodeId,
  when: number
): Protocol<Words<P>> => {
  type Parted = State<P["state"], P["message"]>
  /** Records this node, and sends markers. `from` is the sender of the marker, unless this node is the initiator. */
  const record = (state: Parted, from: NodeId | undefined, out: Outbox<Words<P>>): Parted => {
    const { inner, self } = state
    const others = self.nodes.filter((node) => node !== self.id)
    for (const to of others) out.send(to, { _tag: "Marker" })
    const open = new Set(others.filter((node) => node !== from))
    return close({ ...state, open, part: { state: inner, channels: others.map((node) => [node, []]) } }, out)
  }
  const close = (state: Parted, out: Outbox<Words<P>>): Parted => {
    if (state.part !== undefined && state.open.size === 0) out.emit(state.part)
    return state
  }
  const { onTimer } = protocol
  return {
    name: `${protocol.name} with snapshots`,
    start: (self, _, out) => {
      if (self.id === initiator) out.setTimer({ _tag: "Snapshot" }, when)
      const inner = protocol.start(self, undefined, innerOutbox(out))
      return { self, inner, part: undefined, open: new Set() }
    },
    onTimer: (state, timer, out) => {
      if (timer._tag === "Snapshot") return state.part === undefined ? record(state, undefined, out) : state
      return { ...state, inner: nextState(onTimer?.(state.inner, timer.timer, innerOutbox(out)), state.inner) }
    },
    onMessage: (state, from, message, out) => {
      if (message._tag === "Marker") {
        if (state.part === undefined) return record(state, from, out)
        if (!state.open.has(from)) return state
        return close({ ...state, open: new Set([...state.open].filter((node) => node !== from)) }, out)
      }
      const inner = protocol.onMessage(state.inner, from, message.message, innerOutbox(out))
      const { open, part } = state
      if (part === undefined || !open.has(from)) return { ...state, inner }
      const channels = part.channels.map(([node, messages]) =>
        node === from ? [node, [...messages, message.message]] as const : [node, messages] as const
      )
      return { ...state, inner, part: { ...part, channels } }
    }
  }
}

/** Messages of the inner protocol are sent as inner messages. Its events are dropped. */
const innerOutbox = <P extends Vocabulary>(out: Outbox<Words<P>>): Outbox<P> => {
  const send = (to: NodeId, message: P["message"]): void => out.send(to, { _tag: "Inner", message })
  const nothing = (): void => {}
  return {
    send,
    now: { send, reply: nothing, emit: nothing },
    persist: nothing,
    setTimer: (timer, min, max) => out.setTimer({ _tag: "Inner", timer }, min, max),
    cancelTimer: (timer) => out.cancelTimer({ _tag: "Inner", timer }),
    reply: nothing,
    emit: nothing,
    choose: (n, label) => out.choose(n, label)
  }
}
