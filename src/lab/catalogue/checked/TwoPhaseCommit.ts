/**
 * The two-phase commit of this package, from the files that run in production, as a finite model with one transaction:
 * a coordinator, and participants whose applications may vote yes or no.
 *
 * Guarantee: AC1 to AC4 in every reachable state.
 * Model: asynchronous. Messages remain in the network, so each may arrive again at any time. Timers fire at any moment.
 * With `decision: "log"` an additional node, which does not crash, stands for a replicated log. It keeps the first
 * decision that is proposed.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Application } from "../../../protocols/two-phase-commit/Application.js"
import { hosted } from "../../../protocols/two-phase-commit/Application.js"
import type { Decision, Durable } from "../../../protocols/two-phase-commit/Durable.js"
import * as TwoPhaseCommit from "../../../protocols/two-phase-commit/TwoPhaseCommit.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import type { Config, Event, Vote } from "../../../protocols/two-phase-commit/Types.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Claims } from "../../model/Pack.js"
import type { HistoryModel, System, SystemModel, Used } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as AtomicCommit from "../packs/AtomicCommit.js"
import * as Observer from "../packs/Observer.js"
import type { Words } from "./DecisionLog.js"
import { asking, log } from "./DecisionLog.js"
import type { Wrap } from "./TwoPhaseCommitBugs.js"

/**
 * What the pack needs to know. `late` says that a node took a slow one for a crashed one.
 *
 * @since 0.1.0
 * @category models
 */
export type Kept =
  | { readonly voted: Vote }
  | { readonly decided: Decision }
  | { readonly concluded: Decision }
  | { readonly late: true }

type Told = Observer.Told<Kept>

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly participants: number
  /** Whether the coordinator is also the first participant. */
  readonly isCoordinatorIn?: boolean
  /** The number of participants that have nothing to commit. They are the last ones. */
  readonly readers?: number
  /** Whether a participant that waits long asks the other participants. */
  readonly isCooperative?: boolean
  readonly decision?: Config["decision"]
  readonly faults?: Partial<Used>
  readonly isLossy?: boolean
  readonly durability?: "atomic" | "delayed"
  /** How often the client repeats its request, with the same id. Defaults to 1. */
  readonly begins?: number
  /** Whether the client may leave. */
  readonly isLeaving?: boolean
  readonly wrap?: Wrap | undefined
}

interface Claimed {
  readonly properties: Claims<System<Words, Told>>
}

const coordinator = NodeIds.make("c")
const logNode = NodeIds.make("l")
const transaction: TxId = TxIds.make(coordinator, 1, 1)

const voter = (votes: ReadonlyArray<Vote>): Application<null, null, never> => ({
  empty: null,
  fold: () => null,
  prepare: (_state, _transaction, _work, choose) => ({ vote: votes[choose(votes.length, "vote")]! }),
  decide: () => undefined
})

const writer = voter(["yes", "no"])
const reader = voter(["read-only"])

/** The first inquiry goes to the coordinator, and a second one also to the other participants. */
const times = (isCooperative: boolean): Partial<Config> => ({
  voteTimeout: 3,
  resendInterval: 2,
  inquireInterval: isCooperative ? 1 : 2,
  maxInterval: 2,
  ...(isCooperative ? {} : { voteTimeout: 5 })
})

const record = (told: Told, node: NodeId, kept: Kept): Told => ({ ...told, [node]: [...Observer.by(told, node), kept] })

const votesOf = (told: Told, node: string): ReadonlyArray<Vote> =>
  Observer.by(told, node).flatMap((kept) => "voted" in kept ? [kept.voted] : [])

/**
 * A vote counts when it is emitted or sent, whichever comes first, because a crash may come between. A repeated message
 * is the same vote.
 */
const cast = (told: Told, node: NodeId, voted: Vote): Told =>
  votesOf(told, node).at(-1) === voted ? told : record(told, node, { voted })

const isLate = (told: Told): boolean => Object.values(told).some((all) => all.some((kept) => "late" in kept))

const late = (told: Told, node: NodeId): Told => isLate(told) ? told : record(told, node, { late: true })

const history: HistoryModel<Words["message"], Told, Event<null>> = {
  initial: {},
  onDeliver: (told) => told,
  onSend: (told, { from, message, to }) => {
    if (message._tag === "Vote") return cast(told, from, message.vote)
    const isImpatient = message._tag === "Inquire"
      ? to !== coordinator
      : message._tag === "Propose" && message.decision === "abort"
    return isImpatient ? late(told, from) : told
  },
  onEmit: (told, node, event) => {
    switch (event._tag) {
      case "Voted":
        return cast(told, node, event.vote)
      case "Decided":
        return record(told, node, { decided: event.decision })
      case "Concluded":
        return record(event.reason === "PrepareTimeout" ? late(told, node) : told, node, { concluded: event.decision })
      default:
        return told
    }
  }
}

/**
 * Builds the model with the claims of atomic commit.
 *
 * @since 0.1.0
 * @category constructors
 */
export const twoPhaseCommit = (options: Options): SystemModel<Words, Told> & Claimed => {
  const { durability = "atomic", isCoordinatorIn = false, isCooperative = false } = options
  const others = ["p", "q", "r", "s"].slice(0, options.participants - (isCoordinatorIn ? 1 : 0)).map(NodeIds.make)
  const participants = isCoordinatorIn ? [coordinator, ...others] : others
  const isLogged = options.decision === "log"
  const nodes = [coordinator, ...others, ...(isLogged ? [logNode] : [])]
  const bare = TwoPhaseCommit.protocol<null>({
    ...times(isCooperative || isLogged),
    decision: options.decision ?? "own"
  })
  const planted = options.wrap?.(bare) ?? bare
  const readers = participants.slice(participants.length - (options.readers ?? 0))
  const writing = asking(hosted(planted, writer), logNode)
  const reading = asking(hosted(planted, reader), logNode)
  const recording = log(writing)
  const work = participants.map((node) => ({ node, work: null }))
  const durableOf = (state: System<Words, Told>, node: string): Durable =>
    state.nodes[nodes.findIndex((one) => one === node)]!.durable.commit
  const isUp = Observer.isUp(nodes)
  const vote = (state: System<Words, Told>, node: string): Vote | undefined => votesOf(state.history, node).at(-1)
  const model = makeSystem<Words, Told>({
    name: "two-phase commit",
    nodes,
    protocol: (node) => node === logNode ? recording : readers.includes(node) ? reading : writing,
    network: NetworkModels.set({ lossy: options.isLossy ?? (options.faults?.drops ?? 0) > 0 }),
    durability,
    faults: options.faults,
    fairness: { ...ofSystems, restarts: "weak" },
    clients: [
      Workload.script<Words>(
        [coordinator],
        Array.from({ length: options.begins ?? 1 }, () => ({ _tag: "Begin", transaction, work }))
      ),
      ...(options.isLeaving === true ? [Workload.script<Words>([coordinator], [{ _tag: "Leave", transaction }])] : [])
    ],
    history,
    properties: []
  })
  return {
    ...model,
    properties: AtomicCommit.claims({
      participants,
      isUp: (state, node) => isUp(state, node) && (!isLogged || isUp(state, logNode)),
      vote: (state, node) => {
        const last = vote(state, node)
        return last === "read-only" ? "yes" : last
      },
      isBound: (state, node) =>
        ["yes", "no"].includes(vote(state, node) ?? "") || durableOf(state, node).prepared.has(transaction),
      // the disk has decisions that a crash kept from being emitted
      decided: (state, node) => {
        const written = durableOf(state, node).outcomes.get(transaction)
        return [
          ...Observer.by(state.history, node).flatMap((kept) => "decided" in kept ? [kept.decided] : []),
          ...(written === undefined ? [] : [written])
        ]
      },
      decidedElsewhere: (state) => {
        const { commits, ended } = durableOf(state, coordinator)
        return [
          ...Observer.by(state.history, coordinator).flatMap((kept) => "concluded" in kept ? [kept.concluded] : []),
          ...(commits.has(transaction) || ended.includes(transaction) ? ["commit" as const] : [])
        ]
      },
      hasFailed: ({ history, used }) => used.crashes + used.drops > 0 || isLate(history)
    })
  }
}
