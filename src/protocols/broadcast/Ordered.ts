/**
 * FIFO and causal order for any broadcast: a transformer that delays messages that arrive too early.
 *
 * Guarantee: that of the inner broadcast, and in addition: with FIFO order, the messages of one sender are delivered in
 * the order of sending, without gaps. With causal order, a message is also delivered after everything that its sender
 * had delivered before sending it.
 * Model: that of the inner broadcast. Cost: no additional messages. Causal order adds a number for each known node to
 * each message.
 * Non-goals: one order of concurrent messages (`TotalOrder`); a limit on delayed messages. If a message is lost
 * forever, all later ones of its sender are delayed forever.
 * Source: Hadzilacos and Toueg, "A modular approach to fault-tolerant broadcasts", 1994; Birman, Schiper and
 * Stephenson, TOCS 9(3), 1991, for causal order.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, Protocol } from "../../core/Protocol.js"
import { perform, Recorder } from "../../core/Recorder.js"
import type { Words as Speaks } from "./Broadcast.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Order = "fifo" | "causal"

/**
 * A message with its number among those of its sender, from 0. `past` says how many messages of other senders must be
 * delivered before it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Placed<A> {
  readonly number: number
  readonly past: ReadonlyMap<NodeId, number>
  readonly payload: A
}

/**
 * A message that arrived too early.
 *
 * @since 0.1.0
 * @category models
 */
export interface Early<A> extends Placed<A> {
  readonly from: NodeId
}

/**
 * `delivered` is the number of delivered messages of each sender.
 *
 * @since 0.1.0
 * @category models
 */
export interface State<S, A> {
  readonly inner: S
  readonly sent: number
  readonly delivered: ReadonlyMap<NodeId, number>
  readonly early: ReadonlyArray<Early<A>>
}

/**
 * The vocabulary of an ordered broadcast of payloads A, over a broadcast with states S and messages M.
 *
 * @since 0.1.0
 * @category models
 */
export type Words<A, S, M> = Speaks<A, State<S, A>, M>

/**
 * Adds an order to a broadcast: "fifo" for the messages of each sender, or "causal".
 *
 * @since 0.1.0
 * @category transformers
 */
export const ordered = <A, S, M>(
  order: Order,
  broadcast: Protocol<Speaks<Placed<A>, S, M>>
): Protocol<Words<A, S, M>> => {
  type Inner = Speaks<Placed<A>, S, M>

  type Out = Outbox<Words<A, S, M>>
  const recorder = (out: Out): Recorder<Inner> => new Recorder((n, label) => out.choose(n, label))

  /** Passes on the effects of the inner broadcast, except deliveries that are too early. */
  const hand = (before: State<S, A>, { effects }: Recorder<Inner>, out: Out): State<S, A> => {
    let state = before
    for (const effect of effects) {
      if (effect._tag !== "Emit") perform<Words<A, S, M>>(effect, out)
      else if (effect.event._tag === "Broadcast") out.emit({ _tag: "Broadcast", payload: effect.event.payload.payload })
      else state = deliver(state, { ...effect.event.payload, from: effect.event.from }, out)
    }
    return state
  }

  return {
    name: `${order} ${broadcast.name}`,
    start: (self, _, out) => {
      const said = recorder(out)
      const inner = broadcast.start(self, undefined, said)
      return hand({ inner, sent: 0, delivered: new Map(), early: [] }, said, out)
    },
    onMessage: (state, from, message, out) => {
      const said = recorder(out)
      const inner = broadcast.onMessage(state.inner, from, message, said)
      return inner === state.inner && said.isEmpty ? state : hand({ ...state, inner }, said, out)
    },
    onRequest: (state, id, payload, out) => {
      const { delivered, sent } = state
      const past = order === "causal" ? delivered : new Map<NodeId, number>()
      const said = recorder(out)
      const inner = broadcast.onRequest?.(state.inner, id, { number: sent, past, payload }, said) ?? state.inner
      return hand({ ...state, inner, sent: sent + 1 }, said, out)
    }
  }
}

/** Delivers a message and those that waited for it, or keeps the message. */
const deliver = <S, A, M>(state: State<S, A>, came: Early<A>, out: Outbox<Words<A, S, M>>): State<S, A> => {
  let { delivered } = state
  let early = [...state.early, came]
  for (let next = early.find(isDue(delivered)); next !== undefined; next = early.find(isDue(delivered))) {
    const { from, number, payload } = next
    out.emit({ _tag: "Delivered", from, payload })
    delivered = new Map(delivered).set(from, number + 1)
    early = early.filter((one) => one !== next)
  }
  return { ...state, delivered, early }
}

/** Returns whether a message is the next one of its sender, and its past is delivered. */
const isDue = (delivered: ReadonlyMap<NodeId, number>) => <A>({ from, number, past }: Early<A>): boolean => {
  if (number !== (delivered.get(from) ?? 0)) return false
  for (const [sender, count] of past) if (sender !== from && count > (delivered.get(sender) ?? 0)) return false
  return true
}
