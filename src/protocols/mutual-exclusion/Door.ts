/**
 * What all algorithms of mutual exclusion share: their vocabulary, and the state of a node's client.
 *
 * Each node has one client. The client may repeat a request if it missed the answer: the latest request is answered,
 * and a request that is already fulfilled is answered immediately. A waiting client cannot leave the queue, because
 * none of these algorithms can withdraw a request.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Request {
  readonly _tag: "Enter" | "Leave"
}

/**
 * The answers to the client, which are also the events. `token` is a fencing token that is larger than those of all
 * earlier entries. `Released` answers every request to leave, even if the client was not inside.
 *
 * @since 0.1.0
 * @category models
 */
export type Answer =
  | { readonly _tag: "Granted"; readonly token: number }
  | { readonly _tag: "Released" }

/**
 * The state of a node's client.
 *
 * @since 0.1.0
 * @category models
 */
export type Door =
  | { readonly _tag: "Outside" }
  | { readonly _tag: "Waiting"; readonly client: RequestId }
  | { readonly _tag: "Inside"; readonly token: number }

/**
 * The state that every algorithm keeps.
 *
 * @since 0.1.0
 * @category models
 */
export interface Seat {
  readonly self: NodeContext
  readonly door: Door
}

/**
 * The vocabulary of an algorithm with states S and messages M.
 *
 * @since 0.1.0
 * @category models
 */
export type Words<S extends Seat, M> = Types<
  { state: S; message: M; request: Request; reply: Answer; event: Answer }
>

/**
 * What distinguishes the algorithms. `enter` is called when the client starts to wait, and `leave` when it has left.
 *
 * @since 0.1.0
 * @category models
 */
export interface Algorithm<S extends Seat, M> {
  readonly name: string
  readonly start: (seat: Seat) => S
  readonly enter: (state: S, out: Outbox<Words<S, M>>) => S
  readonly leave: (state: S, out: Outbox<Words<S, M>>) => S
  readonly onMessage: (state: S, from: NodeId, message: M, out: Outbox<Words<S, M>>) => S
}

const outside: Door = { _tag: "Outside" }

/**
 * Creates the protocol of an algorithm. It answers the client, and calls the algorithm when the client starts to wait
 * and when it has left.
 *
 * @example
 * ```ts
 * import { MutualExclusionProtocol } from "synod"
 * import { MutualExclusionModel } from "synod/catalogue"
 * import { Checker, NetworkModel } from "synod/lab"
 *
 * // a wrong algorithm: every node admits its client at once
 * const { Door } = MutualExclusionProtocol
 * const protocol = Door.protocol<MutualExclusionProtocol.Door.Seat, never>({
 *   name: "selfish",
 *   start: (seat) => seat,
 *   enter: (state, out) => Door.admit(state, 1, out),
 *   leave: (state) => state,
 *   onMessage: (state) => state
 * })
 * const model = MutualExclusionModel.exclusion({ name: "selfish", protocol, nodes: 2, entries: 1, network: NetworkModel.ordered() })
 * Checker.checkSystem(model).properties.find(({ verdict }) => verdict === "violated")?.name // "exclusion"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <S extends Seat, M>(algorithm: Algorithm<S, M>): Protocol<Words<S, M>> => ({
  name: algorithm.name,
  start: (self) => algorithm.start({ self, door: outside }),
  onMessage: algorithm.onMessage,
  onRequest: (state, client, { _tag }, out) => {
    const { door } = state
    if (_tag === "Enter") {
      if (door._tag === "Inside") {
        out.reply(client, { _tag: "Granted", token: door.token })
        return state
      }
      const waiting: S = { ...state, door: { _tag: "Waiting", client } }
      return door._tag === "Outside" ? algorithm.enter(waiting, out) : waiting
    }
    out.reply(client, { _tag: "Released" })
    if (door._tag !== "Inside") return state
    out.emit({ _tag: "Released" })
    return algorithm.leave({ ...state, door: outside }, out)
  }
})

/**
 * Lets the waiting client in, and gives it a fencing token. Returns the same state if no client waits.
 *
 * @since 0.1.0
 * @category transitions
 */
export const admit = <S extends Seat, M>(state: S, token: number, out: Outbox<Words<S, M>>): S => {
  if (state.door._tag !== "Waiting") return state
  out.reply(state.door.client, { _tag: "Granted", token })
  out.emit({ _tag: "Granted", token })
  return { ...state, door: { _tag: "Inside", token } }
}

/**
 * Returns all other nodes.
 *
 * @since 0.1.0
 * @category accessors
 */
export const peersOf = ({ id, nodes }: NodeContext): ReadonlyArray<NodeId> => nodes.filter((node) => node !== id)

/**
 * Advances the logical clock of a state to the time in a message, if that is later.
 *
 * @since 0.1.0
 * @category transitions
 */
export const hearing = <S extends { readonly clock: number }>(state: S, clock: number): S =>
  clock > state.clock ? { ...state, clock } : state

/**
 * Whether a request precedes another one: the earlier one first, and at equal times the one of the smaller id.
 *
 * @since 0.1.0
 * @category ordering
 */
export const precedes = (clock: number, node: NodeId, otherClock: number, other: NodeId): boolean =>
  clock < otherClock || (clock === otherClock && node < other)

/**
 * Returns a copy of the set with a member added.
 *
 * @since 0.1.0
 * @category sets
 */
export const including = <A>(set: ReadonlySet<A>, member: A): ReadonlySet<A> => new Set(set).add(member)

/**
 * Returns a copy of the set with a member removed.
 *
 * @since 0.1.0
 * @category sets
 */
export const excluding = <A>(set: ReadonlySet<A>, member: A): ReadonlySet<A> => {
  const rest = new Set(set)
  rest.delete(member)
  return rest
}
