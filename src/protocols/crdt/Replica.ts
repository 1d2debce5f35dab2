/**
 * A replica of joined data. It applies changes locally, and then sends them to the other replicas.
 *
 * Guarantee: replicas that have received the same changes are equal, whatever was lost, repeated or reordered on the
 * way. With `gossip`, all correct replicas receive all changes eventually.
 * Model: asynchronous, fair-loss links, crash-stop. A replica that restarts empty learns everything from the gossip of
 * others, but must not make changes under its old id before that.
 * Message flow: the delta of a change to all others, N - 1 messages. With `gossip`, the whole state to one other
 * replica at intervals, which repairs losses.
 * Cost: a request and a delta cost one join of a delta. A message of `gossip` takes time for the whole state.
 * Non-goals: consensus. A request is answered before any other replica knows of it.
 * Source: Almeida, Shoker and Baquero, "Delta state replicated data types", JPDC 111, 2018; Demers and others,
 * "Epidemic algorithms for replicated database maintenance", 1987.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, NodeContext, Protocol, Types } from "../../core/Protocol.js"
import type { Lattice } from "./Lattice.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface State<S> {
  readonly self: NodeContext
  readonly value: S
}

/**
 * A request is a change C, and its reply is the data after the change. An event is the data after each change,
 * including those of others.
 *
 * @since 0.1.0
 * @category models
 */
export type Words<S, C> = Types<
  { state: State<S>; message: S; timer: "gossip"; request: C; reply: S; event: S }
>

/**
 * `change` returns the delta of a change at a node. `gossip` is the number of milliseconds between two messages with
 * the whole state. Without it no such messages are sent, and the links must lose nothing.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options<S, C> {
  readonly lattice: Lattice<S>
  readonly change: (value: S, node: NodeId, change: C) => S
  readonly gossip?: Millis | undefined
}

/**
 * Creates the protocol.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * const { add, lattice } = Crdt.Counter
 * const likes = Crdt.Replica.protocol({ lattice, change: add, gossip: 1_000 }) // a request is a number to count by
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <S, C>({ change, gossip, lattice: { empty, join } }: Options<S, C>): Protocol<Words<S, C>> => ({
  name: "replica",
  start: (self, _, out) => {
    if (gossip !== undefined) out.setTimer("gossip", gossip)
    return { self, value: empty }
  },
  onRequest: (state, id, request, out) => {
    const { self } = state
    const delta = change(state.value, self.id, request)
    const value = join(state.value, delta)
    for (const peer of self.nodes) if (peer !== self.id) out.send(peer, delta)
    out.emit(value)
    out.reply(id, value)
    return { self, value }
  },
  onMessage: (state, _, message, out) => {
    const value = join(state.value, message)
    if (value === state.value) return state
    out.emit(value)
    return { self: state.self, value }
  },
  onTimer: (state, _, out) => {
    const peers = state.self.nodes.filter((node) => node !== state.self.id)
    const peer = peers[out.choose(peers.length, "whom to tell")]
    if (peer !== undefined) out.send(peer, state.value)
    if (gossip !== undefined) out.setTimer("gossip", gossip)
    return state
  }
})
