/**
 * Three-phase commit with its termination protocol. Production does not use it, because during a partition the two
 * sides may decide differently.
 *
 * Guarantee: AC1 to AC5 of atomic commit in synchronous rounds, whichever nodes crash. During a partition agreement
 * (AC1) is lost.
 * Message flow: Ask -> Yes or No, PreCommit -> Ack, Commit; or Abort. A node that does not hear from its leader takes
 * the lead after a time that grows with its position in the list of nodes. It brings the others to its own state
 * (PreCommit or PreAbort -> Ack), and then ends the transaction as this state requires.
 * Non-goals: recovery after a crash.
 * Source: D. Skeen, "Nonblocking commit protocols", SIGMOD 1981.
 *
 * @since 0.2.0
 */
import * as NodeIds from "../../../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, Types } from "../../../../core/Protocol.js"
import * as NetworkModel from "../../../model/NetworkModel.js"
import type { System, SystemModel } from "../../../model/SystemModel.js"
import { synchronous } from "../../../model/TimeModel.js"
import { makeSystem } from "../../internal/models.js"
import type { Decision } from "../../packs/AtomicCommit.js"
import * as AtomicCommit from "../../packs/AtomicCommit.js"
import type { Told } from "../../packs/Observer.js"
import * as Observer from "../../packs/Observer.js"

type Vote = "yes" | "no"

type Message = { readonly _tag: "Ask" | "Yes" | "No" | "PreCommit" | "PreAbort" | "Ack" | "Commit" | "Abort" }

/**
 * `answers` has the positions of the nodes that have answered this one as the leader. `silence` is the number of ticks
 * since the node heard from its leader, or asked as the leader.
 */
interface State {
  readonly self: NodeContext
  readonly at: "start" | "voted" | "pre-committed" | Decision
  readonly leader: number
  readonly answers: ReadonlyArray<number>
  readonly silence: number
}

/**
 * The vocabulary of the protocol. An event is a vote or a decision.
 *
 * @since 0.2.0
 * @category models
 */
export type Words = Types<{ state: State; message: Message; timer: "tick"; event: Vote | Decision }>

/** In ticks. A question and its answer take two. */
const patience = 4

const placeOf = ({ self }: State): number => self.nodes.indexOf(self.id)

const protocol: Protocol<Words> = {
  name: "three-phase commit",
  start: (self, _, out) => {
    // the other nodes wait for nothing before they are asked
    if (self.id === self.nodes[0]) out.setTimer("tick", 1)
    return { self, at: "start", leader: 0, answers: [], silence: 0 }
  },
  onTimer: (state, timer, out) => {
    const { at, leader } = state
    const place = placeOf(state)
    out.setTimer(timer, 1)
    if (at === "start") return tell(vote(state, out), "Ask", out)
    const silence = state.silence + 1
    if (silence < patience * (leader === place ? 1 : place)) return { ...state, silence }
    if (leader === place) return end(state, out)
    return tell({ ...state, leader: place }, at === "voted" ? "PreAbort" : "PreCommit", out)
  },
  onMessage: (state, from, { _tag }, out) => {
    const { answers, at, leader, self } = state
    const sender = self.nodes.indexOf(from)
    if (at === "commit" || at === "abort") return state
    switch (_tag) {
      case "Ask": {
        if (at !== "start") return state
        const voted = vote(state, out)
        if (voted.at === "voted") out.setTimer("tick", 1)
        out.send(from, { _tag: voted.at === "voted" ? "Yes" : "No" })
        return voted
      }
      case "No":
        return end({ ...state, at: "voted" }, out)
      case "Yes":
      case "Ack": {
        if (leader !== placeOf(state) || (_tag === "Yes") !== (leader === 0 && at === "voted")) return state
        const all = [...answers.filter((one) => one !== sender), sender].toSorted((a, b) => a - b)
        if (all.length < self.nodes.length - 1) return { ...state, answers: all }
        return _tag === "Ack" ? end(state, out) : tell({ ...state, at: "pre-committed" }, "PreCommit", out)
      }
      case "PreCommit":
      case "PreAbort":
        if (sender < leader) return state
        out.send(from, { _tag: "Ack" })
        return { ...state, at: _tag === "PreCommit" ? "pre-committed" : "voted", leader: sender, silence: 0 }
      default:
        return sender < leader ? state : decide(state, _tag === "Commit" ? "commit" : "abort", out)
    }
  }
}

/** A node that votes no has decided. */
const vote = (state: State, out: Outbox<Words>): State => {
  const isYes = out.choose(2, "vote") === 0
  out.emit(isYes ? "yes" : "no")
  return isYes ? { ...state, at: "voted" } : decide(state, "abort", out)
}

/** The leader sends this to all others, and waits for their answers. */
const tell = (state: State, _tag: Message["_tag"], out: Outbox<Words>): State => {
  for (const node of state.self.nodes) if (node !== state.self.id) out.send(node, { _tag })
  return { ...state, answers: [], silence: 0 }
}

const decide = (state: State, decision: Decision, out: Outbox<Words>): State => {
  out.emit(decision)
  out.cancelTimer("tick")
  return { ...state, at: decision, answers: [], silence: 0 }
}

/** The leader ends the transaction as its own state requires. */
const end = (state: State, out: Outbox<Words>): State => {
  const isCommit = state.at === "pre-committed"
  return decide(tell(state, isCommit ? "Commit" : "Abort", out), isCommit ? "commit" : "abort", out)
}

const nodes = ["c", "p", "q"].map(NodeIds.make)

/**
 * Builds the model with a coordinator c and two other nodes in synchronous rounds. All of them vote.
 *
 * @since 0.2.0
 * @category constructors
 */
export const threePhaseCommit = (crashes = 0): SystemModel<Words, Told<Vote | Decision>> => {
  const isVote = (one: Vote | Decision): one is Vote => one === "yes" || one === "no"
  return makeSystem<Words, Told<Vote | Decision>>({
    name: "three-phase commit",
    nodes,
    protocol,
    network: NetworkModel.unordered(),
    time: synchronous,
    faults: { crashes },
    history: Observer.told((event: Vote | Decision) => event),
    properties: AtomicCommit.claims<System<Words, Told<Vote | Decision>>>({
      participants: nodes,
      isUp: Observer.isUp(nodes),
      vote: ({ history }, node) => Observer.by(history, node).find(isVote),
      decided: ({ history }, node) => Observer.by(history, node).flatMap((one) => isVote(one) ? [] : [one]),
      hasFailed: ({ used }) => used.crashes > 0
    })
  })
}
