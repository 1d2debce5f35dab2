/**
 * The bully election: a node that hears from no greater id leads, and a greater id that returns takes over.
 *
 * Guarantee: if messages take less than a beat, and after the last crash or restart, the greatest id that is up leads,
 * and all nodes follow it.
 * Model: synchronous (`interval` must be longer than a message takes), crashes and restarts, links that lose nothing.
 * On an asynchronous network two nodes may lead at the same time, forever, so the result is a hint and not a
 * permission. A leader that must be the only one needs a term that others check (see `LeaderElection`).
 * Message flow: Stand to all greater ids -> Alive from those that are up -> a node without an answer sends Lead to all,
 * at every beat. O(N^2) messages for an election, and N - 1 for each later beat.
 * Source: Garcia-Molina, "Elections in a distributed computing system", IEEE TC 31(1), 1982. The leader's beat replaces
 * his failure detector.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { compare } from "../../core/NodeId.js"
import type { Millis, NodeContext, Outbox, Protocol, Types } from "../../core/Protocol.js"

/**
 * What a node does. `left` is the number of beats for which it still waits: a candidate for any answer of a greater id,
 * a node that `Defers` for the greater one to lead, and a follower for its leader.
 *
 * @since 0.1.0
 * @category models
 */
export type Role =
  | { readonly _tag: "Leads" }
  | { readonly _tag: "Follows"; readonly leader: NodeId; readonly left: number }
  | { readonly _tag: "Stands" | "Defers"; readonly left: number }

/**
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly role: Role
}

/**
 * An event is the leader that the node follows. It may be the node itself.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: "Stand" | "Alive" | "Lead"; timer: "beat"; event: NodeId }>

/**
 * `interval` is the time between two beats in milliseconds. It must be longer than a message takes, and defaults to
 * 100. `patience` is the number of beats without a sign after which a node counts as crashed. It is at least 3, which
 * is the default: up to two beats can pass between two signs of a leader that is up.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly interval?: Millis
  readonly patience?: number
}

/**
 * Creates the protocol. Throws a `RangeError` if `interval` is not positive, or `patience` is less than 3.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = ({ interval = 100, patience = 3 }: Options = {}): Protocol<Words> => {
  if (!(interval > 0 && patience >= 3)) {
    throw new RangeError(
      `bully: the interval must be positive and patience at least 3, got ${interval} ms and ${patience}`
    )
  }
  type Out = Outbox<Words>

  const stand = (state: State, out: Out): State => {
    const { id, nodes } = state.self
    const greater = nodes.filter((node) => compare(node, id) > 0)
    if (greater.length === 0) return lead(state, out)
    for (const node of greater) out.send(node, "Stand")
    return { ...state, role: { _tag: "Stands", left: patience } }
  }

  const lead = (state: State, out: Out): State => {
    const { id, nodes } = state.self
    for (const node of nodes) if (node !== id) out.send(node, "Lead")
    if (state.role._tag === "Leads") return state
    out.emit(id)
    return { ...state, role: { _tag: "Leads" } }
  }

  const follow = (state: State, leader: NodeId, out: Out): State => {
    const { role } = state
    const isNew = role._tag !== "Follows" || role.leader !== leader
    if (isNew) out.emit(leader)
    else if (role.left === patience) return state
    return { ...state, role: { _tag: "Follows", leader, left: patience } }
  }

  return {
    name: "bully",
    start: (self, _, out) => {
      out.setTimer("beat", interval)
      return stand({ self, role: { _tag: "Stands", left: patience } }, out)
    },
    onMessage: (state, from, message, out) => {
      const { role, self } = state
      switch (message) {
        case "Stand":
          out.send(from, "Alive")
          return state
        case "Alive":
          return role._tag === "Stands" ? { ...state, role: { _tag: "Defers", left: patience } } : state
        case "Lead":
          return compare(from, role._tag === "Follows" ? role.leader : self.id) < 0 ? state : follow(state, from, out)
      }
    },
    onTimer: (state, _, out) => {
      const { role } = state
      out.setTimer("beat", interval)
      if (role._tag === "Leads") return lead(state, out)
      if (role.left > 1) return { ...state, role: { ...role, left: role.left - 1 } }
      return role._tag === "Stands" ? lead(state, out) : stand(state, out)
    }
  }
}
