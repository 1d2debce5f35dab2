/**
 * Consensus in synchronous rounds: each node sends all values that it knows to all nodes, for a fixed number of rounds,
 * and then decides the smallest.
 *
 * Guarantee: agreement, validity, integrity and termination with up to f crashes in f + 1 rounds. One of these rounds
 * has no crash, and after it all nodes know the same values.
 * Model: synchronous rounds. Up to f nodes crash, also in the middle of sending, and do not return. With f rounds two
 * nodes may decide differently.
 * Message flow: in each round, the known values to all nodes. Non-goals: Byzantine nodes, other models of time.
 * Source: Lynch, Distributed algorithms (1996), 6.2.1.
 *
 * @since 0.1.0
 */
import type { NodeContext, Protocol, Types } from "../../core/Protocol.js"

/**
 * `known` has the known values, the smallest first. `round` is the number of rounds in which the node has sent.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly known: ReadonlyArray<number>
  readonly round: number
}

/**
 * An event is a decision.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: ReadonlyArray<number>; timer: "round"; event: number }>

/**
 * Creates a node that proposes a value, and decides after `rounds` rounds. All correct nodes decide the same value if
 * fewer than `rounds` nodes crash.
 *
 * @since 0.1.0
 * @category constructors
 */
export const floodSet = (proposal: number, rounds: number): Protocol<Words> => ({
  name: "FloodSet",
  start: (self, _, out) => {
    out.setTimer("round", 1)
    return { self, known: [proposal], round: 0 }
  },
  onMessage: (state, _, values) => {
    const fresh = values.filter((value) => !state.known.includes(value))
    return fresh.length === 0 ? state : { ...state, known: [...state.known, ...fresh].toSorted((a, b) => a - b) }
  },
  onTimer: (state, timer, out) => {
    const { known, round, self } = state
    if (round >= rounds) {
      out.emit(known[0]!)
      return state
    }
    for (const peer of self.nodes) if (peer !== self.id) out.send(peer, known)
    out.setTimer(timer, 1)
    return { ...state, round: round + 1 }
  }
})
