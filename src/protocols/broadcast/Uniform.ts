/**
 * Uniform reliable broadcast: a message is delivered when a majority has it.
 *
 * Guarantee: that of the eager broadcast. In addition, if any node delivers a message, all correct nodes do, even if
 * that node crashes immediately afterwards.
 * Model: asynchronous, crash-stop, a majority stays up, links that lose nothing. Without a majority nothing is
 * delivered.
 * Message flow: the sender sends to itself. Each node sends a message to all others once, when it first receives it:
 * N(N - 1) + 1 messages.
 * Non-goals: order (`Ordered` can be put on top); recovery.
 * Source: Hadzilacos and Toueg, "A modular approach to fault-tolerant broadcasts", 1994; Cachin, Guerraoui and
 * Rodrigues, section 3.4.3.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as Numbers from "../../core/Numbers.js"
import type { Protocol } from "../../core/Protocol.js"
import type { Message, State as Plain, Words as Speaks } from "./Broadcast.js"
import { speak } from "./Broadcast.js"

/**
 * `relays` names the nodes that are known to have an undelivered message, by origin and number.
 *
 * @since 0.1.0
 * @category models
 */
export interface State extends Plain {
  readonly relays: ReadonlyMap<NodeId, ReadonlyMap<number, ReadonlySet<NodeId>>>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Words<A = string> = Speaks<A, State, Message<A>>

/**
 * Creates the protocol of uniform broadcast for payloads of any type.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <A = string>(): Protocol<Words<A>> => ({
  name: "uniform broadcast",
  start: (self) => ({ self, sent: 0, delivered: new Map(), relays: new Map() }),
  onRequest: speak,
  onMessage: (state, from, message, out) => {
    const { delivered, relays, self } = state
    const { number, origin, payload } = message
    const before = delivered.get(origin) ?? Numbers.none
    if (Numbers.has(before, number)) return state
    const known = relays.get(origin)?.get(number)
    if (known?.has(from) === true) return state
    if (known === undefined) { for (const peer of self.nodes) if (peer !== self.id) out.send(peer, message) }
    const holders = new Set(known).add(self.id).add(from)
    const waiting = new Map(relays.get(origin))
    if (holders.size * 2 <= self.nodes.length) {
      return { ...state, relays: new Map(relays).set(origin, waiting.set(number, holders)) }
    }
    waiting.delete(number)
    out.emit({ _tag: "Delivered", from: origin, payload })
    return {
      ...state,
      delivered: new Map(delivered).set(origin, Numbers.including(before, number)),
      relays: new Map(relays).set(origin, waiting)
    }
  }
})
