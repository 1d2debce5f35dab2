/**
 * A naive Byzantine agreement as a protocol, in which all messages go through the proposer.
 *
 * Message flow: Prepare -> Prepared, then Commit -> Committed, with 2f + 1 answers to each. It fails
 * even without a Byzantine node: any node may propose in the round, and only the proposer learns the decision.
 *
 * @since 0.2.0
 */
import type { NodeContext, Outbox, Protocol, Types } from "../../../../core/Protocol.js"
import type { SystemModel } from "../../../model/SystemModel.js"
import type { Told } from "../../packs/Observer.js"
import { consensus } from "../Exchange.js"

type Phase = "Prepare" | "Commit"

interface Message {
  readonly _tag: Phase | "Prepared" | "Committed"
  readonly value: number
}

/**
 * `first` is the first value that the node was asked to prepare. `answers` are those of the others in this phase of its
 * own proposal.
 */
interface State {
  readonly self: NodeContext
  readonly first: number | undefined
  readonly phase: Phase | "idle" | "decided"
  readonly answers: number
}

/**
 * The vocabulary of the protocol. An event is a decision.
 *
 * @since 0.2.0
 * @category models
 */
export type Words = Types<{ state: State; message: Message; timer: "propose"; event: number }>

/** `required_quorum` for f = 1, including the proposer. */
const quorum = 3

const ask = (state: State, phase: Phase, value: number, out: Outbox<Words>): State => {
  for (const node of state.self.nodes) if (node !== state.self.id) out.send(node, { _tag: phase, value })
  return { ...state, phase, answers: 1 }
}

const node = (proposal: number | undefined, isOneValue: boolean): Protocol<Words> => ({
  name: "the naive Byzantine agreement",
  start: (self, _, out) => {
    if (proposal !== undefined) out.setTimer("propose", 1)
    return { self, first: undefined, phase: "idle", answers: 0 }
  },
  onTimer: (state, _, out) =>
    proposal === undefined || (isOneValue && state.first !== undefined)
      ? state
      : ask({ ...state, first: proposal }, "Prepare", proposal, out),
  onMessage: (state, from, { _tag, value }, out) => {
    switch (_tag) {
      case "Prepare":
        if (isOneValue && state.first !== undefined) return state
        out.send(from, { _tag: "Prepared", value })
        return { ...state, first: state.first ?? value }
      case "Commit":
        out.send(from, { _tag: "Committed", value })
        return state
      default: {
        if (state.phase !== (_tag === "Prepared" ? "Prepare" : "Commit")) return state
        if (state.answers + 1 < quorum) return { ...state, answers: state.answers + 1 }
        if (_tag === "Prepared") return ask(state, "Commit", value, out)
        out.emit(value)
        return { ...state, phase: "decided", answers: 0 }
      }
    }
  }
})

/**
 * Builds the model with four nodes, the first of which propose. With `isOneValue` a node prepares only the first value
 * of the round. Without this rule, it prepares every one.
 *
 * @since 0.2.0
 * @category constructors
 */
export const agreement = (proposers: 1 | 2, isOneValue: boolean): SystemModel<Words, Told<number>> =>
  consensus({
    name: "the naive Byzantine agreement",
    proposals: [1, 2, 3, 4],
    protocol: (place) => node(place < proposers ? place + 1 : undefined, isOneValue)
  })
