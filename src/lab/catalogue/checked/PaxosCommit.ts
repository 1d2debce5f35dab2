/**
 * Paxos Commit, from the file that runs in production, as a finite model with one transaction: a coordinator and two
 * other nodes, which are all acceptors if f = 1.
 *
 * Guarantee: AC1 to AC4 in every reachable state. AC5 with a clock and at most f crashes.
 * Model with a clock: from the start of the transaction on, messages take at most one tick, timers fire on time, and
 * every application votes yes as soon as it can. Model without a clock: any order and any delay. The number of
 * takeovers has a budget, which makes the model finite. With f = 0 there is only one leader, and no budget is needed.
 */
import { encode } from "../../../core/Canonical.js"
import type { Protocol } from "../../../core/Protocol.js"
import { requestId } from "../../../core/Protocol.js"
import * as Durable from "../../../protocols/paxos-commit/Durable.js"
import * as PaxosCommit from "../../../protocols/paxos-commit/PaxosCommit.js"
import type { Words } from "../../../protocols/paxos-commit/Words.js"
import type { Entry, Parameter } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Claims } from "../../model/Pack.js"
import type { System, SystemModel, Used } from "../../model/SystemModel.js"
import { partiallySynchronous } from "../../model/TimeModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as AtomicCommit from "../packs/AtomicCommit.js"
import * as Observer from "../packs/Observer.js"
import * as Commits from "./Commits.js"
import type { Mutant } from "./PaxosCommitBugs.js"
import { mutants, planted } from "./PaxosCommitBugs.js"

const { transaction } = Commits

export interface Options {
  readonly f: number
  readonly participants: number
  /** Whether there is a clock. Defaults to false. */
  readonly isTimed?: boolean | undefined
  /** Without a clock: how often a node may decide to lead. Defaults to no limit. */
  readonly takeovers?: number | undefined
  /** Without a clock: the client asks for the outcome after a crash of the coordinator. Defaults to false. */
  readonly isSettled?: boolean | undefined
  /**
   * Without a clock: a store that the first participant has prepared may at any time report the transaction to the last
   * acceptor, which then leads with a partial roster. To keep the model small with f = 1, channels then keep their
   * order, and applications vote yes when they are asked. Defaults to false.
   */
  readonly isSuspected?: boolean | undefined
  /** Defaults to none. Timers have their own budgets. */
  readonly faults?: Partial<Omit<Used, "timers">> | undefined
  readonly durability?: "atomic" | "delayed" | undefined
  readonly mutant?: Mutant | undefined
}

/** In ticks. Five messages fit into the time of a leader. */
const times = { voteTimeout: 4, voteInterval: 3, leadTimeout: 6 }

/**
 * Without a clock the coordinator leads as soon as it has waited. If participants were asked again, they would only
 * repeat what they may send anyway.
 */
const timeless = { voteTimeout: 1, voteInterval: 1 }

/** Builds the model. `f` is 0 or 1, and there are 1 or 2 participants. */
export const paxosCommit = (options: Options): SystemModel<Words, Commits.Seen> => {
  const { durability, f, faults, isSettled = false, isSuspected = false, isTimed = false, mutant, takeovers } = options
  const participants = participantsOf(options.participants)
  const protocol = planted(PaxosCommit.protocol({ f, ...(isTimed ? times : timeless) }), mutant)
  const clients = Commits.clients<Words>(participants)
  const base = {
    name: "paxos commit",
    nodes: Commits.nodes,
    fairness: { ...ofSystems, restarts: "weak" as const },
    history: Commits.history<Words["message"]>((message) =>
      message._tag === "Yes" ? true : message._tag === "Refuse" ? false : undefined
    ),
    properties: claims(options.participants)
  }
  if (isTimed) {
    return makeSystem<Words, Commits.Seen>({
      ...base,
      protocol: willing(protocol, participants),
      network: NetworkModels.ordered(),
      time: partiallySynchronous({ delta: 1, tick: 1 }),
      faults,
      clients: clients.slice(0, 1),
      boundary: (system) => {
        const { clients: [client], isStable, network, used } = system
        const heard = network.filter(({ to }) => Observer.isUp(Commits.nodes)(system, to))
        return (isStable || (client?.asked === 0 && used.crashes === 0)) &&
          new Set(heard.map(({ from, to }) => encode([from, to]))).size === heard.length
      }
    })
  }
  const isBounded = takeovers !== undefined
  const isReduced = isSuspected && f > 0
  const channels = isReduced ? NetworkModels.ordered : NetworkModels.unordered
  return makeSystem<Words, Commits.Seen>({
    ...base,
    protocol: isReduced ? willing(protocol, participants) : protocol,
    network: isBounded ? channels({ lossy: (faults?.drops ?? 0) > 0 }) : NetworkModels.set(),
    durability: durability ?? "atomic",
    faults: {
      ...faults,
      ...(isBounded
        ? { timers: { [encode(["lead", transaction])]: takeovers, [encode(["vote", transaction])]: 0 } }
        : {})
    },
    clients: [
      isSettled ? settling(participants) : clients[0]!,
      ...isReduced ? [] : clients.slice(1),
      ...isSuspected ? [suspecting(f)] : []
    ]
  })
}

const suspecting = (f: number) =>
  Workload.script<Words>(
    [Commits.nodes[2 * f]!],
    [{ _tag: "Suspect", transaction, coordinator: Commits.nodes[0]!, participant: Commits.nodes[1]! }]
  )

/** Starts the transaction, and asks for its outcome after a crash. */
const settling = (participants: typeof Commits.nodes) =>
  Workload.client<Words, "new" | "lost" | "over">({
    initial: "new",
    asks: (state) =>
      state === "over"
        ? []
        : [{
          node: Commits.nodes[0]!,
          request: { _tag: state === "new" ? "Begin" : "Settle", transaction, participants }
        }],
    onReply: () => "over",
    onLost: () => "lost"
  })

const participantsOf = (count: number) => Commits.nodes.slice(1, 1 + count)

/**
 * Returns the claims of the pack of atomic commit for the model.
 *
 * @internal
 */
export const claims = (participants: number): Claims<System<Words, Commits.Seen>> =>
  AtomicCommit.claims(Commits.observation<Words>((durable) => ({
    outcome: Durable.outcome(durable, transaction),
    isBound: durable.prepared.has(transaction)
  }), participantsOf(participants)))

/** Applications that have voted yes before they are asked. */
const willing = (protocol: Protocol<Words>, participants: typeof Commits.nodes): Protocol<Words> => ({
  ...protocol,
  start: (self, durable, out) => {
    const state = protocol.start(self, durable, out)
    return participants.includes(self.id)
      ? protocol.onRequest!(state, requestId(0, 0), { _tag: "Vote", transaction, yes: true }, out)
      : state
  }
})

const parameters = {
  f: whole("number of crashes that do not block the others", 1, 0, 1),
  participants: whole("number of participants", 1, 1, 2),
  time: word("whether messages arrive in time and applications vote yes immediately (clock) or not (none)", [
    "clock",
    "none"
  ]),
  takeovers: whole("maximum number of attempts to become the leader, with --time none and -f 1", 1, 0, 4),
  suspicions: whole("number of stores that report the transaction as abandoned, with --time none", 0, 0, 1),
  crashes: whole("maximum number of crashes", 1, 0, 3),
  restarts: whole("maximum number of restarts", 0, 0, 3),
  durability: word("when writes become durable, with --time none", ["atomic", "delayed"])
} satisfies { readonly [name: string]: Parameter }

const alone = { time: "none", f: 0, crashes: 0 }
const restarted = { ...alone, crashes: 1, restarts: 1 }

/** The entry for the catalogue. */
export const paxosCommitEntry: Entry = {
  ...systemEntry(
    {
      name: "paxos-commit",
      summary: "Paxos Commit, the code that runs in production: one transaction, three nodes",
      elsewhere: "the algorithm is that of Gray and Lamport",
      parameters,
      mutants
    },
    ({ crashes, durability, f, participants, restarts, suspicions, takeovers, time }, mutant) =>
      paxosCommit({
        f,
        participants,
        isTimed: time === "clock",
        takeovers: f === 0 ? undefined : takeovers,
        isSuspected: suspicions > 0,
        faults: { crashes, restarts },
        durability,
        mutant
      })
  ),
  bounds: {
    "own-wish": { ...restarted, durability: "delayed" },
    "silence-is-yes": alone,
    "counts-twice": { time: "none", crashes: 0 },
    "coordinator-decides": alone,
    "part-is-whole": { time: "none", participants: 2, takeovers: 0, suspicions: 1, crashes: 0 },
    "forget-promise": restarted,
    "forget-acceptance": { ...restarted, durability: "delayed" }
  }
}
