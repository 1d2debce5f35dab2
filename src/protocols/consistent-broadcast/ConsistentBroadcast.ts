/**
 * Byzantine consistent broadcast of one value: correct nodes never deliver different values, even if the sender and
 * others lie.
 *
 * Guarantee, with n >= 3f + 1 nodes, f of them Byzantine, and quorums of at least ceil((n + f + 1) / 2) echoes: no two
 * correct nodes deliver different values, and if the sender is correct, all correct nodes deliver its value. With n =
 * 3f, a quorum that always contains a correct node is larger than the number of nodes that are certain to answer.
 * Model: asynchronous, authenticated channels that lose nothing. Message flow: Say -> Echo from each node to all nodes
 * -> deliver.
 * Non-goals: totality (if the sender lies, some nodes may deliver and others not), which needs a second round of
 * echoes; replacing a silent sender.
 * Source: Bracha and Toueg, Asynchronous consensus and broadcast protocols (1985); Cachin, Guerraoui, Rodrigues (2011),
 * algorithm 3.16.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as NodeIds from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, Types } from "../../core/Protocol.js"

/**
 * `echoes` has the first echo of each node, in the order of the nodes.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly isEchoed: boolean
  readonly echoes: ReadonlyArray<readonly [from: NodeId, value: number]>
  readonly isDelivered: boolean
}

/**
 * @since 0.1.0
 * @category models
 */
export type Message = { readonly _tag: "Say" | "Echo"; readonly value: number }

/**
 * An event is a delivered value.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: Message; timer: "say"; event: number }>

/**
 * Creates the protocol. The sender broadcasts `value`. A value is delivered after `quorum` echoes, including the node's
 * own.
 *
 * @since 0.1.0
 * @category constructors
 */
export const consistentBroadcast = (of: {
  readonly sender: NodeId
  readonly value: number
  readonly quorum: number
}): Protocol<Words> => {
  const echo = (state: State, value: number, out: Outbox<Words>): State => {
    if (state.isEchoed) return state
    const { id, nodes } = state.self
    for (const peer of nodes) if (peer !== id) out.send(peer, { _tag: "Echo", value })
    return count({ ...state, isEchoed: true }, id, value, out)
  }
  const count = (state: State, from: NodeId, value: number, out: Outbox<Words>): State => {
    if (state.isDelivered || state.echoes.some(([other]) => other === from)) return state
    const echoes = [...state.echoes, [from, value] as const].toSorted(([a], [b]) => NodeIds.compare(a, b))
    if (echoes.filter(([, other]) => other === value).length < of.quorum) return { ...state, echoes }
    out.emit(value)
    // the echoes are not needed any more
    return { ...state, echoes: [], isDelivered: true }
  }
  return {
    name: "consistent broadcast",
    start: (self, _, out) => {
      if (self.id === of.sender) out.setTimer("say", 1)
      return { self, isEchoed: false, echoes: [], isDelivered: false }
    },
    onTimer: (state, _, out) => {
      const { id, nodes } = state.self
      for (const peer of nodes) if (peer !== id) out.send(peer, { _tag: "Say", value: of.value })
      return echo(state, of.value, out)
    },
    onMessage: (state, from, { _tag, value }, out) => {
      if (_tag === "Echo") return count(state, from, value, out)
      return from === of.sender ? echo(state, value, out) : state
    }
  }
}
