/**
 * How the pack of atomic commit observes the commit protocols of this package. They have the same requests and events,
 * so one observation serves all of them.
 *
 * There is one transaction with a coordinator and two participants. Their applications may vote yes or no, and after a
 * crash differently than before.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Event, Reply, Request } from "../../../protocols/paxos-commit/Words.js"
import type { HistoryModel, System } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import type { Decision, Observation } from "../packs/AtomicCommit.js"
import * as Observer from "../packs/Observer.js"

const coordinator = NodeIds.make("c")
const both = ["p", "q"].map(NodeIds.make)

/** The nodes, the coordinator first. */
export const nodes: ReadonlyArray<NodeId> = [coordinator, ...both]

/** The id of the transaction. */
export const transaction = "t"

/** What the pack needs to know. */
export type Kept =
  | { readonly voted: "yes" | "no" }
  | { readonly decided: Decision }
  | { readonly concluded: Decision; readonly late: boolean }

export type Seen = Observer.Told<Kept>

const record = (told: Seen, node: NodeId, kept: Kept): Seen => ({ ...told, [node]: [...Observer.by(told, node), kept] })

const votes = (told: Seen, node: string): ReadonlyArray<"yes" | "no"> =>
  Observer.by(told, node).flatMap((kept) => "voted" in kept ? [kept.voted] : [])

/**
 * A vote counts when it is emitted or sent, whichever comes first, because a crash may come between. A repeated message
 * is the same vote.
 */
const cast = (told: Seen, node: NodeId, yes: boolean): Seen => {
  const voted = yes ? "yes" : "no"
  return votes(told, node).at(-1) === voted ? told : record(told, node, { voted })
}

/**
 * Records the votes and decisions of all nodes. `voteIn` returns the vote in a message, or `undefined`.
 *
 * @internal
 */
export const history = <M>(voteIn: (message: M) => boolean | undefined): HistoryModel<M, Seen, Event> => ({
  initial: {},
  onDeliver: (told) => told,
  onSend: (told, { from, message }) => {
    const yes = voteIn(message)
    return yes === undefined ? told : cast(told, from, yes)
  },
  onEmit: (told, node, event) => {
    switch (event._tag) {
      case "VoteWanted":
      case "Ended":
      case "Mismatch":
        return told
      case "Voted":
        return cast(told, node, event.yes)
      case "Decided":
        return record(told, node, { decided: event.decision })
      case "Concluded":
        return record(told, node, { concluded: event.decision, late: event.late })
    }
  }
})

interface Speaking extends Vocabulary {
  readonly request: Request
  readonly reply: Reply
}

const voter = <P extends Speaking>(node: NodeId): Workload.Client<P> =>
  Workload.client<P, "asked" | "done">({
    initial: "asked",
    asks: (state) =>
      state === "done" ? [] : [true, false].map((yes) => ({ node, request: { _tag: "Vote", transaction, yes } })),
    onReply: () => "done"
  })

/**
 * Returns the client that starts the transaction, and the applications that vote.
 *
 * @internal
 */
export const clients = <P extends Speaking>(participants = both): ReadonlyArray<Workload.Client<P>> => [
  Workload.script<P>([coordinator], [{ _tag: "Begin", transaction, participants }]),
  ...participants.map((node) => voter<P>(node))
]

/**
 * Returns what the pack observes. `written` returns what the disk of a node proves, because a crash may have prevented
 * an event: its outcome, that it is bound by a yes, or that all are bound by a commit.
 *
 * @internal
 */
export const observation = <P extends Speaking>(
  written: (durable: P["durable"]) => {
    readonly outcome: Decision | undefined
    readonly isBound: boolean
    readonly isCommitted?: boolean
  },
  participants = both
): Observation<System<P, Seen>> => {
  const disk = (state: System<P, Seen>, node: string) =>
    written(state.nodes[nodes.findIndex((one) => one === node)]!.durable)
  return {
    participants,
    isUp: Observer.isUp(nodes),
    vote: ({ history }, node) => votes(history, node).at(-1),
    isBound: (state, node) => votes(state.history, node).length > 0 || disk(state, node).isBound,
    decided: (state, node) => {
      const { outcome } = disk(state, node)
      return [
        ...Observer.by(state.history, node).flatMap((kept) => "decided" in kept ? [kept.decided] : []),
        ...(outcome === undefined ? [] : [outcome])
      ]
    },
    decidedElsewhere: (state) => [
      ...nodes.flatMap((node) => Observer.by(state.history, node))
        .flatMap((kept) => "concluded" in kept ? [kept.concluded] : []),
      ...(disk(state, coordinator).isCommitted === true ? ["commit" as const] : [])
    ],
    hasFailed: ({ history, used }) =>
      used.crashes + used.drops > 0 ||
      nodes.some((node) => Observer.by(history, node).some((kept) => "late" in kept && kept.late))
  }
}
