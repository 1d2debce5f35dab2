/**
 * Best-effort and reliable broadcast to all nodes, including the sender.
 *
 * Guarantee: a node delivers a message at most once between two crashes, and only messages that were broadcast. Best
 * effort: if the sender does not crash, all correct nodes deliver the message. Eager: if one correct node delivers a
 * message, all correct nodes do, even if the sender crashed while it was sending, because each node relays what it
 * delivers.
 * Model: asynchronous, crash-stop, links that lose nothing.
 * Message flow: the sender sends to itself, then to all others: N messages. Eager: each node also sends to all others
 * once: N(N - 1) + 1 messages.
 * Non-goals: order (`Ordered`, `TotalOrder`); agreement with nodes that delivered a message and then crashed
 * (`Uniform`); lossy links; recovery.
 * Source: Hadzilacos and Toueg, "A modular approach to fault-tolerant broadcasts", 1994.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as Numbers from "../../core/Numbers.js"
import type { NodeContext, Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"

/**
 * A message with its number among those of its origin, from 0.
 *
 * @since 0.1.0
 * @category models
 */
export interface Message<A = string> {
  readonly origin: NodeId
  readonly number: number
  readonly payload: A
}

/**
 * `sent` is the number of own messages. `delivered` has the numbers of the delivered messages of each origin.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly sent: number
  readonly delivered: ReadonlyMap<NodeId, Numbers.Numbers>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Event<A = string> =
  | { readonly _tag: "Broadcast"; readonly payload: A }
  | { readonly _tag: "Delivered"; readonly from: NodeId; readonly payload: A }

/**
 * The vocabulary of a broadcast of payloads A, with states S and messages M. A request is a payload, and its reply is
 * the number of the message.
 *
 * @since 0.1.0
 * @category models
 */
export type Words<A = string, S = State, M = Message<A>> = Types<
  { state: S; message: M; request: A; reply: number; event: Event<A> }
>

/**
 * Whether nodes relay the messages of others.
 *
 * @since 0.1.0
 * @category models
 */
export type Effort = "best" | "eager"

/**
 * Creates the protocol. With "best", only the sender sends a message to the others. With "eager", each node also relays
 * it, so that it reaches all even if its sender crashes.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <A = string>(effort: Effort): Protocol<Words<A>> => ({
  name: `${effort} broadcast`,
  start: (self) => ({ self, sent: 0, delivered: new Map() }),
  onRequest: speak,
  onMessage: (state, _, message, out) => {
    const { delivered, self } = state
    const { number, origin, payload } = message
    const before = delivered.get(origin) ?? Numbers.none
    if (Numbers.has(before, number)) return state
    if (effort === "eager" || origin === self.id) {
      for (const peer of self.nodes) if (peer !== self.id) out.send(peer, message)
    }
    out.emit({ _tag: "Delivered", from: origin, payload })
    return { ...state, delivered: new Map(delivered).set(origin, Numbers.including(before, number)) }
  }
})

/**
 * Sends a message, first to the node itself. It is then handled like the messages of other nodes.
 *
 * @internal
 */
export const speak = <A, S extends State>(state: S, id: RequestId, payload: A, out: Outbox<Words<A, S>>): S => {
  const { self, sent } = state
  out.emit({ _tag: "Broadcast", payload })
  out.send(self.id, { origin: self.id, number: sent, payload })
  out.reply(id, sent)
  return { ...state, sent: sent + 1 }
}
