/**
 * Termination detection of Dijkstra and Scholten: a request starts a computation, and is answered when everything that
 * it caused has ended.
 *
 * Guarantee: the answer comes when no message of the computation is in flight, and not earlier.
 * Model: asynchronous, no crashes, links that deliver each message once, in any order. One computation at a time: a
 * request during a computation becomes part of it, and only the first one is answered.
 * Message flow: Work -> Done, one for each Work. A node answers the message that woke it only when everything that it
 * sent itself is done. This doubles the number of messages.
 * Non-goals: computations that several nodes start (`Safra`), or that wait for timers.
 * Source: Dijkstra and Scholten, "Termination detection for diffusing computations", IPL 11(1), 1980.
 *
 * @since 0.1.0
 */
import { nextState } from "../../core/internal/nextState.js"
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"
import type { Event, Words as Working } from "./Working.js"
import { outboxOf } from "./Working.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Message<M> = { readonly _tag: "Work"; readonly message: M } | { readonly _tag: "Done" }

/**
 * `owes` is the node that woke this one, or the client that started the computation. `open` is the number of sent
 * messages that are not done.
 *
 * @since 0.1.0
 * @category models
 */
export interface State<S> {
  readonly self: NodeContext
  readonly inner: S
  readonly owes: { readonly node: NodeId } | { readonly client: RequestId } | undefined
  readonly open: number
}

/**
 * @since 0.1.0
 * @category models
 */
export type Words<S, M, R, E> = Types<
  { state: State<S>; message: Message<M>; request: R; reply: "terminated"; event: Event<E> }
>

/**
 * Adds termination detection to a computation. The request that starts the computation is answered when everything that
 * it caused has ended.
 *
 * @since 0.1.0
 * @category transformers
 */
export const detecting = <S, M, R, E>(protocol: Protocol<Working<S, M, R, E>>): Protocol<Words<S, M, R, E>> => {
  type Out = Outbox<Words<S, M, R, E>>
  type Inner = Outbox<Working<S, M, R, E>>

  /** Runs a step of the computation. The messages that it sends are open. */
  const work = (state: State<S>, out: Out, run: (inner: Inner) => S): State<S> => {
    let { open } = state
    const inner = run(outboxOf<S, M, R, E>({
      send: (to, message) => {
        open++
        out.send(to, { _tag: "Work", message })
      },
      emit: (event) => out.emit(event),
      choose: (n, label) => out.choose(n, label)
    }))
    return { ...state, inner, open }
  }

  const settle = (state: State<S>, out: Out): State<S> => {
    const { open, owes } = state
    if (open > 0 || owes === undefined) return state
    if ("node" in owes) out.send(owes.node, { _tag: "Done" })
    else {
      out.emit({ _tag: "Terminated" })
      out.reply(owes.client, "terminated")
    }
    return { ...state, owes: undefined }
  }

  return {
    name: `${protocol.name} with its end`,
    start: (self, _, out) => {
      // no request has started the computation, so nothing could wait for messages that this step sends
      const silent = outboxOf<S, M, R, E>({ send: () => {}, emit: (event) => out.emit(event), choose: () => 0 })
      return { self, inner: protocol.start(self, undefined, silent), owes: undefined, open: 0 }
    },
    onRequest: (state, client, request, out) => {
      const begun = { ...state, owes: state.owes ?? { client } }
      return settle(
        work(begun, out, (inner) => nextState(protocol.onRequest?.(state.inner, client, request, inner), state.inner)),
        out
      )
    },
    onMessage: (state, from, message, out) => {
      if (message._tag === "Done") return state.open > 0 ? settle({ ...state, open: state.open - 1 }, out) : state
      const isAwake = state.owes !== undefined
      const after = work(
        isAwake ? state : { ...state, owes: { node: from } },
        out,
        (inner) => protocol.onMessage(state.inner, from, message.message, inner)
      )
      if (isAwake) out.send(from, { _tag: "Done" })
      return settle(after, out)
    }
  }
}
