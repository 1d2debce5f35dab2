/**
 * Raft, with the code that runs in production, as a finite model.
 *
 * Guarantee: every invariant of `lab/catalogue/invariants/raft/Invariants` holds in every reachable state. No message leaves before
 * its promise is on the sender's disk. A read sees everything that was acknowledged before it began. A command of a
 * session is executed once.
 * Model: asynchronous. Any message may be delayed forever, be overtaken, and be repeated if duplicates have a budget.
 * Timers fire at any moment, within their budgets. Writes are delayed or atomic. Nodes crash and restart within their
 * budgets. Clients send entries, commands and reads to any node.
 *
 * The model is finite because election timers, heartbeats and client requests have budgets. Without a timer no node
 * repeats a message. Leases end at any moment and have no budget.
 *
 * Covered, with every claim true in every state (distinct states, depth; with delayed writes and unordered messages, if
 * nothing else is said):
 * - 2 nodes, 2 elections, 1 proposal, a crash with restart: 81,688, 34.
 * - 3 nodes, 1 election, 1 proposal: 899,366, 28; with a crash and restart, votes not leased: 2,078,611, 29.
 * - 3 nodes, 2 elections: 59,994,223, 41 (3 minutes, 1.6 GB); with atomic writes 4,767,697, 28; by symmetry 794,631 of
 *   these.
 * - 3 nodes, 2 elections, 2 proposals, ordered channels, atomic writes, votes not leased: 2,740,971, 41; by symmetry
 *   457,005 of these, in 7 s.
 * - 3 nodes of which one lost its disk (`lost`), 1 election, 2 more timeouts, 1 proposal, ordered, atomic, votes not
 *   leased: 1,198,834, 48.
 * Not covered: 3 nodes with two elections, two proposals, delayed writes and unordered messages.
 *
 * @since 0.1.0
 */
import { Log } from "../../../core/Log.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { admitting } from "../../../protocols/raft/Admission.js"
import * as Config from "../../../protocols/raft/Config.js"
import * as Configuration from "../../../protocols/raft/Configuration.js"
import type { Member, Told } from "../../../protocols/raft/Members.js"
import { nothingTold } from "../../../protocols/raft/Members.js"
import * as Raft from "../../../protocols/raft/Raft.js"
import { published } from "../../../protocols/raft/Rules.js"
import type * as Types from "../../../protocols/raft/Types.js"
import { imaging } from "../../../protocols/replication/Imaging.js"
import type { Administration } from "../../../protocols/replication/Types.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Local, SystemModel, SystemProperty, Used } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import { LeaderHasAllAckedValues, ReadIndexFresh } from "../invariants/raft/ClientInvariants.js"
import * as Invariants from "../invariants/raft/Invariants.js"
import { LeaseExclusive } from "../invariants/raft/MembershipInvariants.js"
import { brokenPromise } from "../invariants/raft/StepInvariants.js"
import type { Plant } from "./RaftBugs.js"
import { commanding } from "./RaftClients.js"
import { areOfTheirIndex } from "./Snapshots.js"

/**
 * Raft over the key-value store.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types.Raft<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * What the checker remembers of a run: the first broken promise, the highest index that a client was told, the first
 * read that missed an index told before it began, and the first command that was refused or executed twice.
 *
 * @since 0.1.0
 */
export interface Seen {
  /** As separate words, so that symmetry can rename the ids in them. */
  readonly broken: ReadonlyArray<string> | undefined
  readonly told: number
  /** For each client, the highest told index when its read began. */
  readonly floors: { readonly [client: number]: number }
  readonly stale: string | undefined
  readonly acknowledged: Told["acknowledged"]
  /** For each command, the index at which it was executed. */
  readonly executed: { readonly [command: string]: number }
  readonly again: string | undefined
}

/**
 * The content of the disks when the nodes first start, and the messages that are in transit. The author of a start must
 * know that it is reachable.
 *
 * @since 0.1.0
 * @category models
 */
export interface Start {
  readonly term: number
  /** For each node, its entries: the term of an entry without effect, or an entry that changes the voters. */
  readonly logs: ReadonlyArray<ReadonlyArray<number | Voting>>
  /** The position of a node that lost its disk and starts with a blank one. By default no node did. */
  readonly lost?: number
  /** The highest index that a client was told. Defaults to 0. */
  readonly told?: number
  /** Messages in transit, with the positions of their nodes. */
  readonly flight?: ReadonlyArray<{ readonly from: number; readonly to: number; readonly message: Words["message"] }>
}

interface Voting {
  readonly term: number
  readonly voters: ReadonlyArray<number>
  /** For a joint configuration: the earlier voters, which still vote. */
  readonly outgoing?: ReadonlyArray<number>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly nodes: number
  /** The number of nodes in the first configuration. Defaults to all nodes. */
  readonly voters?: number | undefined
  /** The requests of operators, each sent once to any node. Defaults to no requests. */
  readonly administration?: ReadonlyArray<Administration> | undefined
  /** The number of elections, and so of new terms. The election timer fires this often. */
  readonly elections: number
  /** The number of election timers that may fire in addition. Defaults to 0. */
  readonly extraTimeouts?: number | undefined
  /** The number of heartbeat timers that may fire. Defaults to 0: new entries are sent without them. */
  readonly heartbeats?: number | undefined
  /** Whether a node that hears a leader votes for no other one until a timer fires. Defaults to true. */
  readonly voteLease?: boolean | undefined
  /** The number of entries that a client proposes, one after the other, to any node. Defaults to 0. */
  readonly proposals?: number | undefined
  /** The number of commands that a client sends in its own session. Defaults to 0. */
  readonly commands?: number | undefined
  /** How often a command is sent if it gets no answer. Defaults to 1. */
  readonly tries?: number | undefined
  /** The number of reads that another client sends, in the same way as entries. Defaults to 0. */
  readonly reads?: number | undefined
  /** Whether only the second node gets entries and only the first gets reads. Defaults to false. */
  readonly isApart?: boolean | undefined
  /** The budgets of the faults. By default there are no faults. Timers have their own budgets above. */
  readonly faults?: Partial<Omit<Used, "timers">> | undefined
  /** Defaults to delayed. */
  readonly durability?: "atomic" | "delayed" | undefined
  /** Defaults to unordered. */
  readonly network?: NetworkModel | undefined
  /** Defaults to 8. */
  readonly entriesPerMessage?: number | undefined
  /** The maximum size of the entries that one step applies. With 1 it applies one entry. By default it applies all. */
  readonly maxAppliedBytes?: number | undefined
  /** The number of applied entries between two snapshots. By default there are no snapshots. */
  readonly snapshotEvery?: number | undefined
  /** Whether the application makes the images, at any later moment. Defaults to false. */
  readonly isImagedLater?: boolean | undefined
  /** By default nothing was written or sent. */
  readonly start?: Start | undefined
  /** A planted bug. */
  readonly plant?: Plant | undefined
}

/** Nodes n1, n2, ... */
const nodesOf = (count: number): ReadonlyArray<NodeId> =>
  Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))

/**
 * Returns the model within these bounds.
 *
 * @since 0.1.0
 * @category constructors
 */
export const raft = (options: Options): SystemModel<Words, Seen> => {
  const { elections, isApart = false, plant, start = empty, voteLease = true } = options
  const nodes = nodesOf(options.nodes)
  const config = { ...configOf(options), maxAppliedBytes: options.maxAppliedBytes ?? Number.MAX_SAFE_INTEGER }
  const known = nodes.slice(0, options.voters)
  const bare = options.isImagedLater ? imaging(Raft.protocol(config), machine, 1) : Raft.protocol(config)
  const whole = start.lost === undefined ? bare : admitting(config, bare, { numbers: 1 })
  const protocol: Protocol<Words> = {
    ...whole,
    start: ({ id }, durable, out) => whole.start({ id, nodes: known }, durable, out)
  }
  const wrapped = plant?.wrap?.(protocol) ?? protocol
  const lastTerm = start.term + elections
  return makeSystem<Words, Seen>({
    name: "raft",
    nodes,
    protocol: start === empty ? wrapped : (id) => begun(wrapped, start, nodes, id),
    network: options.network ?? NetworkModels.unordered(),
    durability: options.durability ?? "delayed",
    faults: {
      ...options.faults,
      timers: {
        election: elections + (options.extraTimeouts ?? 0),
        heartbeat: options.heartbeats ?? 0,
        ...(voteLease ? {} : { lease: 0 })
      }
    },
    clients: [
      ...script(isApart ? nodes.slice(1, 2) : nodes, options.proposals, { _tag: "OpenSession" }),
      ...script(isApart ? nodes.slice(0, 1) : nodes, options.reads, { _tag: "Read" }),
      ...(options.commands ? [commanding(nodes, options.commands, options.tries ?? 1)] : []),
      ...(options.administration ?? []).map((request) => Workload.script<Words>(nodes, [request]))
    ],
    history: { ...history, initial: { ...history.initial, told: start.told ?? 0 } },
    nodeBoundary: ({ state }) => state === undefined || state.durable.term <= lastTerm,
    properties: [
      ...properties(nodes, (options.commands ?? 0) > 0),
      ...(options.isImagedLater ? [snapshotsAreOfTheirIndex] : [])
    ],
    symmetry: {
      // an application makes its first image later at each further member
      classes: options.administration || options.isImagedLater ? [] : alike(known, start, isApart),
      inNodeOrder: ["peers", "voters", "progress", "outgoing", "learners", "learnersNext", "promotable"]
    }
  })
}

/** Nodes that start in the same state and receive the same requests. */
const alike = (
  nodes: ReadonlyArray<NodeId>,
  { flight = [], logs, lost }: Start,
  isApart: boolean
): ReadonlyArray<ReadonlyArray<NodeId>> => {
  const classes = new Map<string, Array<NodeId>>()
  for (const [place, node] of nodes.entries()) {
    const isAlone = (isApart && place < 2) || place === lost ||
      flight.some(({ from, to }) => from === place || to === place)
    const key = isAlone ? node : `log ${(logs[place] ?? []).join()}`
    classes.set(key, [...classes.get(key) ?? [], node])
  }
  return [...classes.values()].filter(({ length }) => length > 1)
}

const empty: Start = { term: 0, logs: [] }

const configOf = ({ entriesPerMessage = 8, isImagedLater, plant, snapshotEvery, voteLease = true }: Options) =>
  Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
    machine: plant?.machine ?? machine,
    maxEntriesPerMessage: entriesPerMessage,
    ...(snapshotEvery === undefined ? {} : { snapshotEvery, snapshotTail: 0 }),
    snapshotsBy: isImagedLater ? "application" : "protocol",
    rules: { ...published, ...plant?.rules, ...(voteLease ? {} : { ignoresVotes: () => false }) }
  })

/** The protocol of a node that starts with the given disk, and sends its messages that are in transit. */
const begun = (
  protocol: Protocol<Words>,
  { flight = [], logs, lost, term }: Start,
  nodes: ReadonlyArray<NodeId>,
  id: NodeId
): Protocol<Words> => {
  const log = (logs[nodes.indexOf(id)] ?? []).reduce<Words["durable"]["log"]>(
    (before, entry) => before.append(typeof entry === "number" ? { _tag: "NoOp", term: entry } : voting(entry, nodes)),
    Log.empty()
  )
  const first: Words["durable"] = nodes[lost ?? -1] === id ? Raft.emptyDurable : { ...Raft.emptyDurable, term, log }
  return {
    ...protocol,
    durable: { empty: first, fold: (durable, record) => protocol.durable!.fold(durable, record) },
    start: (self, durable, out) => {
      for (const { from, message, to } of flight) if (nodes[from] === id) out.now.send(nodes[to]!, message)
      return protocol.start(self, durable, out)
    }
  }
}

const voting = ({ outgoing = [], term, voters }: Voting, nodes: ReadonlyArray<NodeId>): Types.Entry<never> => {
  const at = (places: ReadonlyArray<number>) => places.map((place) => nodes[place]!)
  const configuration = { ...Configuration.make(at(voters)), outgoing: at(outgoing), autoLeave: outgoing.length > 0 }
  return { _tag: "Configuration", term, configuration, changes: [] }
}

/** A client that sends the same request this many times, or no client. */
const script = (
  nodes: ReadonlyArray<NodeId>,
  count: number | undefined,
  request: Words["request"]
): ReadonlyArray<Workload.Client<Words>> =>
  count === undefined || count === 0 ? [] : [Workload.script(nodes, Array.from({ length: count }, () => request))]

const history: SystemModel<Words, Seen>["history"] = {
  initial: {
    broken: undefined,
    told: 0,
    floors: {},
    stale: undefined,
    acknowledged: [],
    executed: {},
    again: undefined
  },
  onDeliver: (seen) => seen,
  onSend: (seen) => seen,
  onSendFrom: (seen, { from, message, to }, durable) => {
    // the sender's disk has what the sender persisted
    const sender: Member = { id: from, state: undefined, durable: durable as Member["durable"] }
    const broken = seen.broken ?? brokenPromise(sender, to, message)?.split(" ")
    return broken === seen.broken ? seen : { ...seen, broken }
  },
  onEmit: (seen, _, event) => {
    if (event._tag !== "Applied" || event.command._tag !== "Put") return seen
    const { index, command: { value } } = event
    const before = seen.executed[value]
    if (before === index) return seen
    if (before === undefined) return { ...seen, executed: { ...seen.executed, [value]: index } }
    return { ...seen, again: `command ${value} was executed at ${before} and at ${index}` }
  },
  onRequest: (seen, client, request) =>
    request._tag === "Read" ? { ...seen, floors: { ...seen.floors, [client]: seen.told } } : seen,
  onReply: (seen, client, reply, request) => {
    switch (reply._tag) {
      case "SessionOpened":
        return reply.session > seen.told ? { ...seen, told: reply.session } : seen
      case "Applied": {
        if (request._tag !== "Propose") return seen
        const { sequence, session } = request
        const acknowledged = [...seen.acknowledged, { index: reply.index, session, sequence }]
        return { ...seen, acknowledged, told: Math.max(seen.told, reply.index) }
      }
      case "SessionExpired":
      case "SessionSuperseded":
        return { ...seen, again: `a session that is in use was answered ${reply._tag}` }
      case "Readable": {
        const floor = seen.floors[client]!
        return reply.index >= floor
          ? seen
          : { ...seen, stale: `a read was given ${reply.index} after ${floor} was acknowledged` }
      }
      default:
        return seen
    }
  }
}

const members = (nodes: ReadonlyArray<NodeId>, locals: ReadonlyArray<Local<Words>>): ReadonlyArray<Member> =>
  locals.map(({ durable, state }, i) => ({ id: nodes[i]!, durable, state }))

/** The invariants that do not depend on answers to clients. */
const ofNodes = Invariants.all.filter((one) =>
  one !== LeaderHasAllAckedValues && one !== ReadIndexFresh && one !== LeaseExclusive
)

const acknowledgedStays = (nodes: ReadonlyArray<NodeId>): SystemProperty<Words, Seen> => ({
  name: LeaderHasAllAckedValues.name,
  kind: "always",
  holds: ({ history: { acknowledged }, nodes: locals }) =>
    LeaderHasAllAckedValues.violated(members(nodes, locals), { acknowledged, reads: [] }) === undefined
})

const snapshotsAreOfTheirIndex: SystemProperty<Words, Seen> = {
  name: "SnapshotIsOfItsIndex",
  kind: "always",
  reads: "nodes",
  holds: (system) => system.nodes.every(areOfTheirIndex)
}

/** The invariants of nodes, evaluated once for each combination of nodes, and those of messages and answers. */
const properties = (nodes: ReadonlyArray<NodeId>, hasCommands: boolean): ReadonlyArray<SystemProperty<Words, Seen>> => [
  ...ofNodes.map(({ name, violated }): SystemProperty<Words, Seen> => ({
    name,
    kind: "always",
    reads: "nodes",
    holds: (system) => violated(members(nodes, system.nodes), nothingTold) === undefined
  })),
  ...(hasCommands ? [acknowledgedStays(nodes)] : []),
  {
    name: "SnapshotMatchesLog",
    kind: "always",
    reads: "nodes",
    holds: (system) =>
      system.nodes.every(({ durable: { log, snapshot } }) =>
        snapshot === undefined || log.termAt(snapshot.index) === snapshot.term
      )
  },
  {
    name: "PromisesAreDurable",
    kind: "always",
    reads: "history",
    holds: ({ history }) => history.broken === undefined
  },
  {
    name: ReadIndexFresh.name,
    kind: "always",
    reads: "history",
    holds: ({ history }) => history.stale === undefined
  },
  { name: "SessionsAreKept", kind: "always", reads: "history", holds: ({ history }) => history.again === undefined },
  {
    name: "a leader commits",
    kind: "sometimes",
    reads: "nodes",
    holds: (system) =>
      system.nodes.some(({ state }) => state?.role._tag === "Leader" && state.commit >= state.role.noOp)
  }
]
