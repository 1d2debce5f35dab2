/**
 * Multi-Paxos, with the code that runs in production, as a finite model.
 *
 * Guarantee: every invariant of `lab/catalogue/invariants/multi-paxos/Invariants` holds in every reachable state. No message leaves
 * before its promise is on the sender's disk. A read sees everything that was acknowledged before it began.
 * Model: asynchronous. Any message may be delayed forever and be overtaken. Writes are delayed or atomic. Nodes crash
 * and restart within their budgets. Clients send requests to any node.
 *
 * The leader election is left out: a node starts an election whenever its timer fires, whatever it hears. Safety must
 * not depend on the election, and an election can only choose among these runs. The model is finite because the timers
 * and the client requests have budgets.
 *
 * Covered, with every claim true in every state (distinct states, depth): 3 nodes, 2 elections, a crash with restart,
 * atomic writes: 304,846, 27; 3 nodes, 2 elections, 1 proposal, atomic writes, ordered channels: 265,058, 31; 3 nodes,
 * 1 election, 1 proposal, delayed writes: 80,951, 30.
 *
 * @since 0.1.0
 */
import { Log } from "../../../core/Log.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { admitting } from "../../../protocols/multi-paxos/Admission.js"
import * as Config from "../../../protocols/multi-paxos/Config.js"
import * as MultiPaxos from "../../../protocols/multi-paxos/MultiPaxos.js"
import { published } from "../../../protocols/multi-paxos/Rules.js"
import * as Ballots from "../../../protocols/paxos/Ballot.js"
import { imaging } from "../../../protocols/replication/Imaging.js"
import type { Administration } from "../../../protocols/replication/Types.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel, SystemProperty, Used } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Invariants from "../invariants/multi-paxos/Invariants.js"
import type { Plant, Words } from "./MultiPaxosBugs.js"
import { areOfTheirIndex } from "./Snapshots.js"

/**
 * What the checker remembers of a run: the first broken promise, the highest index that a client was told, and the
 * first read that missed an index told before it began.
 *
 * @since 0.1.0
 * @category models
 */
export interface Seen {
  readonly broken: string | undefined
  readonly told: number
  /** For each client, the highest told index when its read began. */
  readonly floors: { readonly [client: number]: number }
  readonly stale: string | undefined
}

/**
 * For each node, the proposer of each entry on its disk, as a round and the position of a node. The author of a start
 * must know that it is reachable.
 *
 * @since 0.1.0
 * @category models
 */
export type Start = ReadonlyArray<ReadonlyArray<readonly [round: number, place: number]>>

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly nodes: number
  /**
   * The number of nodes in the first configuration. The others belong to no cluster until they are added. Defaults to
   * all nodes.
   */
  readonly voters?: number | undefined
  /** The requests of operators. They are sent at the same time, each to any node. Defaults to no requests. */
  readonly administration?: ReadonlyArray<Administration> | undefined
  /** The number of timers that fire. The node then starts an election, or gives up if it leads. */
  readonly elections: number
  /** The number of entries that a client proposes, one after the other, to any node. Defaults to 0. */
  readonly proposals?: number | undefined
  /** The number of reads that another client sends, in the same way. Defaults to 0. */
  readonly reads?: number | undefined
  /**
   * Whether entries are proposed only to the second node and reads sent only to the first. Defaults to false: to any
   * node.
   */
  readonly isApart?: boolean | undefined
  readonly faults?: Partial<Pick<Used, "crashes" | "restarts">> | undefined
  /** Defaults to delayed. */
  readonly durability?: "atomic" | "delayed" | undefined
  /** Defaults to unordered. */
  readonly network?: NetworkModel | undefined
  /** Defaults to 8. */
  readonly entriesPerMessage?: number | undefined
  /** The maximum size of the entries that one step applies. With 1 it applies one entry. By default it applies all. */
  readonly maxAppliedBytes?: number | undefined
  /**
   * The number of applied entries between two snapshots. The application makes their images at any later moment. By
   * default there are no snapshots.
   */
  readonly snapshotEvery?: number | undefined
  /** By default nothing was written. */
  readonly start?: Start | undefined
  /** The position of a node that lost its disk and starts with a blank one. By default no node did. */
  readonly lost?: number | undefined
  /** The highest index that a client was told before. Defaults to 0. */
  readonly told?: number | undefined
  readonly plant?: Plant | undefined
}

/**
 * Returns the model within these bounds.
 *
 * @since 0.1.0
 * @category constructors
 */
export const multiPaxos = (options: Options): SystemModel<Words, Seen> => {
  const { elections, isApart = false, lost, plant = {}, proposals = 0, reads = 0, snapshotEvery, start = [] } = options
  const nodes = Array.from({ length: options.nodes }, (_, i) => NodeIds.make(`n${i + 1}`))
  const known = nodes.slice(0, options.voters)
  const config = Config.make({
    machine,
    maxEntriesPerMessage: options.entriesPerMessage ?? 8,
    maxAppliedBytes: options.maxAppliedBytes ?? Number.MAX_SAFE_INTEGER,
    isAdmitting: lost !== undefined,
    ...(snapshotEvery === undefined ? {} : { snapshotEvery, snapshotTail: 0, snapshotsBy: "application" }),
    rules: { ...published, mayStand: () => true, ...plant.rules }
  })
  const standing = anybodyStands(imaging(MultiPaxos.protocol(config), machine, 1))
  const whole = lost === undefined ? standing : admitting(config, standing, { numbers: 1 })
  const protocol: Protocol<Words> = {
    ...whole,
    start: ({ id }, durable, out) => whole.start({ id, nodes: known }, durable, out)
  }
  const wrapped = plant.wrap?.(protocol) ?? protocol
  return makeSystem<Words, Seen>({
    name: "multi-paxos",
    nodes,
    protocol: start.length === 0 ? wrapped : (id) => begun(wrapped, start, nodes.indexOf(id), lost),
    network: options.network ?? NetworkModels.unordered(),
    durability: options.durability ?? "delayed",
    faults: { ...options.faults, timers: { beat: elections } },
    clients: [
      ...proposals === 0 ? [] : [asking(isApart ? nodes.slice(1, 2) : nodes, proposals, { _tag: "OpenSession" })],
      ...reads === 0 ? [] : [asking(isApart ? nodes.slice(0, 1) : nodes, reads, { _tag: "Read" })],
      ...(options.administration ?? []).map((request) => asking(nodes, 1, request))
    ],
    history: { ...history, initial: { ...history.initial, told: options.told ?? 0 } },
    properties: [
      ...properties(nodes),
      ...options.administration?.some(isChange) === true ? [succession] : [],
      ...snapshotEvery === undefined ? [] : [snapshotsAreOfTheirIndex]
    ]
  })
}

const asking = (nodes: ReadonlyArray<NodeId>, count: number, request: Words["request"]): Workload.Client<Words> =>
  Workload.script(nodes, Array.from({ length: count }, () => request))

/** Nodes receive no beats, so no node knows of a leader. */
const anybodyStands = (protocol: Protocol<Words>): Protocol<Words> => ({
  ...protocol,
  onTimer: (state, timer, out) => protocol.onTimer?.(state, timer, timer === "beat" ? deaf(out) : out) ?? state
})

const deaf = (out: Outbox<Words>): Outbox<Words> => ({
  send: (to, message) => out.send(to, message),
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  choose: (n, label) => out.choose(n, label),
  now: {
    send: (to, message) => {
      if (message._tag !== "Beat") out.now.send(to, message)
    },
    reply: (id, reply) => out.now.reply(id, reply),
    emit: (event) => out.now.emit(event)
  }
})

/** The protocol of a node that starts with the given disk. */
const begun = (
  protocol: Protocol<Words>,
  start: Start,
  place: number,
  lost: number | undefined
): Protocol<Words> => {
  if (place === lost) return protocol
  const ballots = start.map((log) => log.map(([round, owner]) => Ballots.after((round - 1) * 64, owner)))
  const first: Words["durable"] = {
    promised: Math.max(...ballots.flat()),
    log: (ballots[place] ?? []).reduce(
      (log, term) => log.append({ _tag: "Seal", term }),
      Log.empty<Words["durable"]["log"] extends Log<infer E> ? E : never>()
    ),
    snapshot: undefined
  }
  return {
    ...protocol,
    durable: { empty: first, fold: (durable, record) => protocol.durable!.fold(durable, record) }
  }
}

const history: SystemModel<Words, Seen>["history"] = {
  initial: { broken: undefined, told: 0, floors: {}, stale: undefined },
  onDeliver: (seen) => seen,
  onSend: (seen) => seen,
  onSendFrom: (seen, { from, message }, durable) => {
    // the sender's disk has what the sender persisted
    const broken = seen.broken ?? Invariants.brokenPromise(from, durable as Words["durable"], message)
    return broken === seen.broken ? seen : { ...seen, broken }
  },
  onRequest: (seen, client, request) =>
    request._tag === "Read" ? { ...seen, floors: { ...seen.floors, [client]: seen.told } } : seen,
  onReply: (seen, client, reply) => {
    if (reply._tag === "SessionOpened") return reply.session > seen.told ? { ...seen, told: reply.session } : seen
    const floor = seen.floors[client] ?? 0
    return reply._tag === "Readable" && reply.index < floor
      ? { ...seen, stale: `a read was given ${reply.index} after ${floor} was acknowledged` }
      : seen
  }
}

const properties = (nodes: ReadonlyArray<NodeId>): ReadonlyArray<SystemProperty<Words, Seen>> => [
  ...Invariants.all.map(({ name, violated }): SystemProperty<Words, Seen> => ({
    name,
    kind: "always",
    reads: "nodes",
    holds: (system) =>
      violated(system.nodes.map(({ durable, state }, i) => ({ id: nodes[i]!, durable, state }))) === undefined
  })),
  {
    name: "PromisesAreDurable",
    kind: "always",
    reads: "history",
    holds: ({ history: { broken } }) => broken === undefined
  },
  { name: "ReadIndexFresh", kind: "always", reads: "history", holds: ({ history: { stale } }) => stale === undefined },
  {
    name: "a leader decides",
    kind: "sometimes",
    reads: "nodes",
    holds: (system) =>
      system.nodes.some(({ state }) => state?.role._tag === "Leader" && state.decided >= state.role.seal)
  }
]

const isChange = ({ _tag }: Administration): boolean => _tag === "ChangeMembership"

const succession: SystemProperty<Words, Seen> = {
  name: "the next configuration decides",
  kind: "sometimes",
  reads: "nodes",
  holds: (system) => system.nodes.some(({ state }) => state !== undefined && state.epoch.number > 0 && state.isSettled)
}

const snapshotsAreOfTheirIndex: SystemProperty<Words, Seen> = {
  name: "SnapshotIsOfItsIndex",
  kind: "always",
  reads: "nodes",
  holds: (system) => system.nodes.every(areOfTheirIndex)
}
