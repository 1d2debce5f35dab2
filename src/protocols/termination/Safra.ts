/**
 * Safra's termination detection: a token travels around a ring and adds up how many messages the nodes have sent and
 * received.
 *
 * Guarantee: when the first node reports the end, no message of the computation is in flight. It reports it after at
 * most two more rounds of the token.
 * Model: asynchronous, no crashes, links that deliver each message once, in any order. All nodes may start working when
 * they boot.
 * Message flow: Token from each node to the next, N messages for a round. A round starts every `interval`, until one
 * finds that all messages were received and no node behind the token has worked again.
 * Non-goals: work that starts later from outside.
 * Source: Dijkstra, "Shmuel Safra's version of termination detection", EWD 998, 1987.
 *
 * @since 0.1.0
 */
import type { Millis, NodeContext, Outbox, Protocol, Types } from "../../core/Protocol.js"
import type { Event, Words as Working } from "./Working.js"
import { outboxOf } from "./Working.js"

/**
 * `sum` is the number of messages that the visited nodes have sent minus those that they have received. `isBlack` says
 * that one of them has received a message since the last round.
 *
 * @since 0.1.0
 * @category models
 */
export type Message<M> =
  | { readonly _tag: "Work"; readonly message: M }
  | { readonly _tag: "Token"; readonly sum: number; readonly isBlack: boolean }

/**
 * `balance` is the number of messages sent minus those received. `isBlack` says that the node has received a message
 * since the token was here.
 *
 * @since 0.1.0
 * @category models
 */
export interface State<S> {
  readonly self: NodeContext
  readonly inner: S
  readonly balance: number
  readonly isBlack: boolean
}

/**
 * @since 0.1.0
 * @category models
 */
export type Words<S, M, E> = Types<{ state: State<S>; message: Message<M>; timer: "probe"; event: Event<E> }>

/**
 * Adds termination detection to a computation. The first node reports the end. `interval` is the time between two
 * rounds of the token in milliseconds, and defaults to 100.
 *
 * @since 0.1.0
 * @category transformers
 */
export const detecting = <S, M, E>(
  protocol: Protocol<Working<S, M, never, E>>,
  { interval = 100 }: { readonly interval?: Millis } = {}
): Protocol<Words<S, M, E>> => {
  type Out = Outbox<Words<S, M, E>>

  /** An outbox for a step of the computation that counts the messages sent. */
  const counting = (out: Out) => {
    const counted = { sent: 0 }
    const inner = outboxOf<S, M, never, E>({
      send: (to, message) => {
        counted.sent++
        out.send(to, { _tag: "Work", message })
      },
      emit: (event) => out.emit(event),
      choose: (n, label) => out.choose(n, label)
    })
    return { counted, inner }
  }

  const pass = ({ self: { id, nodes } }: State<S>, sum: number, isBlack: boolean, out: Out): void =>
    out.send(nodes[(nodes.indexOf(id) + 1) % nodes.length] ?? id, { _tag: "Token", sum, isBlack })

  return {
    name: `${protocol.name} with its end`,
    start: (self, _, out) => {
      if (self.id === self.nodes[0]) out.setTimer("probe", interval)
      const { counted, inner } = counting(out)
      const state = protocol.start(self, undefined, inner)
      return { self, inner: state, balance: counted.sent, isBlack: false }
    },
    onTimer: (state, _, out) => {
      pass(state, 0, false, out)
      return { ...state, isBlack: false }
    },
    onMessage: (state, from, message, out) => {
      const { balance, isBlack, self } = state
      if (message._tag === "Work") {
        const { counted, inner } = counting(out)
        const after = protocol.onMessage(state.inner, from, message.message, inner)
        return { self, inner: after, balance: balance + counted.sent - 1, isBlack: true }
      }
      const sum = message.sum + balance
      const isUnsure = message.isBlack || isBlack
      if (self.id !== self.nodes[0]) {
        pass(state, sum, isUnsure, out)
        return { ...state, isBlack: false }
      }
      if (isUnsure || sum !== 0) out.setTimer("probe", interval)
      else out.emit({ _tag: "Terminated" })
      return state
    }
  }
}
