/**
 * OM(m), the algorithm of the Byzantine generals with unsigned messages: a commander sends an order, and the
 * lieutenants tell each other for m rounds what they received.
 *
 * Guarantee, with n > 3m nodes of which m are traitors: all loyal lieutenants follow the same order. If the commander
 * is loyal, it is the commander's order.
 * Model: synchronous rounds, authenticated channels, Byzantine nodes. A missing message counts as the order 0, retreat.
 * Message flow: round 1: the order of the commander. Round r + 1: each lieutenant sends the others what it received in
 * round r, with the path of the message.
 * Non-goals: fewer messages than n^(m + 1). Source: Lamport, Shostak, Pease, The Byzantine generals problem (1982).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Protocol, Types } from "../../core/Protocol.js"

/**
 * "The last node of the path says that the one before it said ... that the commander's order is this."
 *
 * @since 0.1.0
 * @category models
 */
export interface Message {
  readonly path: ReadonlyArray<NodeId>
  readonly order: number
}

/**
 * `told` has the orders by path, whose nodes are separated by commas. `round` is the number of completed rounds.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly round: number
  readonly told: ReadonlyMap<string, number>
}

/**
 * An event is the order that a node follows.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: Message; timer: "round"; event: number }>

const keyOf = (path: ReadonlyArray<NodeId>): string => path.join(",")

/**
 * Creates OM(m) for a commander whose order is 0 or 1.
 *
 * @since 0.1.0
 * @category constructors
 */
export const oralMessages = (commander: NodeId, order: number, m: number): Protocol<Words> => {
  /**
   * Returns what a lieutenant believes that the last node of the path was told: the majority of what this node passed
   * on to the others.
   */
  const settled = ({ self, told }: State, path: ReadonlyArray<NodeId>): number => {
    const heard = told.get(keyOf(path)) ?? 0
    if (path.length > m) return heard
    const others = self.nodes.filter((node) => node !== self.id && !path.includes(node))
    const orders = [heard, ...others.map((node) => settled({ self, told, round: 0 }, [...path, node]))]
    return 2 * orders.filter((one) => one === 1).length > orders.length ? 1 : 0
  }
  return {
    name: `OM(${m})`,
    start: (self, _, out) => {
      out.setTimer("round", 1)
      return { self, round: 0, told: new Map() }
    },
    onMessage: (state, from, { order, path }) => {
      const { round, self, told } = state
      // a path of this round that ends at the sender, starts at the commander, and is new
      const isPath = path.length === round && path[0] === commander && path.at(-1) === from &&
        !path.includes(self.id) && new Set(path).size === path.length && path.every((node) => self.nodes.includes(node))
      const isOrder = order === 0 || order === 1
      if (!isPath || !isOrder || round > m + 1 || told.has(keyOf(path))) return state
      return { ...state, told: new Map(told).set(keyOf(path), order) }
    },
    onTimer: (state, timer, out) => {
      const { round, self, told } = state
      const others = self.nodes.filter((node) => node !== self.id)
      if (round === 0 && self.id === commander) {
        for (const to of others) out.send(to, { path: [commander], order })
        out.emit(order)
        return { ...state, round: 1 }
      }
      if (round === m + 1) {
        out.emit(settled(state, [commander]))
        return { ...state, round: round + 1, told: new Map() }
      }
      for (const [key, heard] of told) {
        const path = [...key.split(",") as Array<NodeId>, self.id] // the key was built from node ids
        if (path.length !== round + 1) continue
        for (const to of others) if (!path.includes(to)) out.send(to, { path, order: heard })
      }
      out.setTimer(timer, 1)
      return { ...state, round: round + 1 }
    }
  }
}
