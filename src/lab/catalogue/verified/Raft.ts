/**
 * Verifies Raft, from the file that runs in production, against the election pack.
 *
 * Guarantee: one leader in each term, supported by a quorum, in every row. A permanent leader after stabilisation, but
 * not without a clock, because timers may then always fire too early. The model is finite because it limits the terms,
 * the length of the logs, which contain the no-ops of leaders, and, in asynchronous rows, the timers.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import * as Config from "../../../protocols/raft/Config.js"
import * as Raft from "../../../protocols/raft/Raft.js"
import type { Rules } from "../../../protocols/raft/Rules.js"
import { published } from "../../../protocols/raft/Rules.js"
import type * as Types from "../../../protocols/raft/Types.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import type { Envelope, System, Used } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, partiallySynchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import * as Election from "../packs/Election.js"
import * as Observer from "../packs/Observer.js"
import { system } from "../packs/Rows.js"

type ProtocolTypes = Types.Raft<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/** The planted bugs by name: rules that differ from those of Raft. */
const mutants = {
  "votes-twice": "a node votes for every candidate of a term",
  "one-vote-wins": "a candidate needs only its own vote",
  "forgets-votes": "a vote is not written to the disk"
} as const

const rulesOf = (mutant: keyof typeof mutants | undefined): Rules => {
  switch (mutant) {
    case undefined:
      return published
    case "votes-twice":
      return { ...published, mayVote: () => true }
    case "one-vote-wins":
      return { ...published, tally: (_, votes) => [...votes.values()].includes(true) ? "Won" : "Pending" }
    case "forgets-votes":
      return {
        ...published,
        fold: (durable, record) =>
          published.fold(durable, record._tag === "Term" ? { ...record, votedFor: undefined } : record)
      }
  }
}

interface Options {
  readonly count: number
  readonly terms: number
  readonly faults?: Partial<Used>
  readonly time?: TimeModel
  readonly durability?: "atomic" | "delayed"
  readonly isOrdered?: boolean
  /** Maximum number of messages on a channel. Beyond it no node sends on this channel. */
  readonly inFlight?: number
  readonly limits?: Row["limits"]
}

type Seen = Observer.Told<number>

/**
 * A leader ignores a repeated `Alive`, which then stays on its channel beyond the next heartbeat. If that one counted,
 * every run with a stable leader would leave the boundary.
 */
const isLingering = ({ left, message }: Envelope<ProtocolTypes["message"]>): boolean =>
  message._tag === "Alive" && left === 0

const raft = (
  { count, durability = "atomic", faults, inFlight, isOrdered = false, limits, terms, time = asynchronous }: Options,
  mutant: string | undefined
): Row => {
  const nodes = ["a", "b", "c"].slice(0, count).map(NodeIds.make)
  const config = Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
    machine,
    electionTimeout: 3,
    heartbeatInterval: 1,
    rules: rulesOf(mutant as keyof typeof mutants | undefined) // the verifier has checked the name
  })
  const model = makeSystem<ProtocolTypes, Seen>({
    name: "raft",
    nodes,
    protocol: Raft.protocol(config),
    network: isOrdered ? NetworkModels.ordered() : NetworkModels.unordered(),
    time,
    durability,
    faults,
    fairness: { ...ofSystems, restarts: "weak" },
    history: Observer.told<Types.Event<KeyValue.Command, KeyValue.Result>, number>((event) =>
      event._tag === "LeaderElected" ? event.term : undefined
    ),
    nodeBoundary: ({ state }) =>
      state === undefined || (state.durable.term <= terms && state.durable.log.last <= terms),
    boundary: inFlight === undefined
      ? undefined
      : ({ network }) =>
        nodes.every((from) =>
          nodes.every((to) =>
            network.filter((one) => one.from === from && one.to === to && !isLingering(one)).length <= inFlight
          )
        ),
    properties: []
  })
  const setting = [
    `${count} nodes`,
    terms === 1 ? "1 term" : `${terms} terms`,
    ...(durability === "delayed" ? ["delayed writes"] : []),
    ...(isOrdered ? ["ordered channels"] : [])
  ].join(", ")
  return system(model, Election.claims(observation(nodes)), { setting, limits })
}

/** The supporters of a leader are the nodes whose disks contain a vote for it, and those in a later term. */
const observation = (nodes: ReadonlyArray<NodeId>): Election.Observation<System<ProtocolTypes, Seen>> => ({
  nodes,
  led: ({ history }, node) => Observer.by(history, node),
  hasQuorum: (system, node, term) =>
    2 *
      system.nodes.filter(({ durable }) => durable.term > term || (durable.term === term && durable.votedFor === node))
        .length > nodes.length,
  leader: (system) => {
    const up = system.nodes.flatMap(({ state, up }) => up ? [state] : [])
    const [first] = up
    if (first === undefined || first.leader === undefined) return undefined
    const { leader, durable: { term } } = first
    const local = system.nodes[nodes.indexOf(leader)]
    return local?.up === true && local.state.role._tag === "Leader" &&
        up.every((state) => state.leader === leader && state.durable.term === term)
      ? leader
      : undefined
  }
})

/** The protocol to verify. */
export const subject: Subject = {
  name: "raft",
  summary: "the election of Raft, the code that runs in production",
  pack: Election.pack,
  mutants,
  rows: (mutant) => {
    const stable = partiallySynchronous({ delta: 1, tick: 1 })
    const unclocked = {
      "a stable leader": "without time bounds, an election timer may fire before a message of the leader arrives"
    }
    return [
      raft({ count: 2, terms: 2, inFlight: 1, time: stable }, mutant),
      raft({ count: 2, terms: 2, inFlight: 1, faults: { crashes: 1, restarts: 1 }, time: stable }, mutant),
      raft({ count: 3, terms: 1, inFlight: 1, time: stable }, mutant),
      raft({ count: 2, terms: 2, faults: { timers: 3 }, limits: unclocked }, mutant),
      raft({
        count: 2,
        terms: 2,
        faults: { crashes: 1, restarts: 1, timers: 3 },
        durability: "delayed",
        limits: unclocked
      }, mutant),
      raft({ count: 3, terms: 1, isOrdered: true, faults: { timers: 2 }, limits: unclocked }, mutant),
      raft({ count: 3, terms: 1, faults: { timers: 1, crashes: 1 }, limits: unclocked }, mutant)
    ]
  }
}
