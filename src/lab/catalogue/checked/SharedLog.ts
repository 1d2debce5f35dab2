/**
 * Replicas on a shared log: the production protocol as a finite model.
 *
 * Guarantee: nodes that applied the log up to the same position have the same state. Reads see every command that was
 * answered before they began. The log keeps every entry that is in no snapshot.
 * Model: asynchronous. Messages may be delayed for any time, and reordered. Nodes and the log crash and restart.
 * Bounds: the numbers of requests, beats, crashes and restarts.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import type { Whole } from "../../../protocols/shared-log/Keeper.js"
import { isKeeper, together } from "../../../protocols/shared-log/Keeper.js"
import * as SharedLog from "../../../protocols/shared-log/SharedLog.js"
import type { Rules } from "../../../protocols/shared-log/Types.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel, SystemProperty } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"

/**
 * Replicas of the key-value store and their log.
 *
 * @since 0.2.0
 * @category models
 */
export type Words = Whole<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * Bugs to plant, each as one rule that is replaced.
 *
 * @since 0.2.0
 * @category constants
 */
export const bugs: { readonly [name: string]: { readonly bug: string; readonly rules: Partial<Rules> } } = {
  "L1-unconfirmed-read": {
    bug: "a read returns the local state without asking for the head of the log",
    rules: { readIndex: (_, applied) => applied }
  },
  "L2-skips-others": {
    bug: "a node applies its own entries before it has read earlier entries of others",
    rules: { continues: () => true }
  }
}

/** The id of the log in models and simulations. */
export const log = NodeIds.make("log")

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  readonly nodes: number
  readonly proposals: number
  readonly reads: number
  readonly beats: number
  readonly crashes: number
  readonly restarts: number
  readonly rules: Partial<Rules> | undefined
}

interface Seen {
  readonly told: number
  readonly floors: { readonly [client: number]: number }
  readonly stale: string | undefined
}

/**
 * Builds the model within these bounds.
 *
 * @since 0.2.0
 * @category constructors
 */
export const sharedLog = (options: Options): SystemModel<Words, Seen> => {
  const members = Array.from({ length: options.nodes }, (_, i) => NodeIds.make(`n${i + 1}`))
  const config = SharedLog.config({ machine, log, rules: { ...SharedLog.published, ...options.rules } })
  return makeSystem<Words, Seen>({
    name: "shared-log",
    nodes: [...members, log],
    protocol: together(config, SharedLog.protocol(config), false),
    network: NetworkModels.unordered(),
    durability: "atomic",
    faults: { crashes: options.crashes, restarts: options.restarts, timers: { beat: options.beats } },
    clients: [
      ...asking(members, options.proposals, { _tag: "OpenSession" }),
      ...asking(members, options.reads, { _tag: "Read" })
    ],
    history,
    properties: [sameState, fresh, isServed]
  })
}

const asking = (nodes: ReadonlyArray<NodeId>, count: number, request: Words["request"]) =>
  count === 0 ? [] : [Workload.script<Words>(nodes, Array.from({ length: count }, () => request))]

const history: SystemModel<Words, Seen>["history"] = {
  initial: { told: 0, floors: {}, stale: undefined },
  onDeliver: (seen) => seen,
  onSend: (seen) => seen,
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

/** Sessions are opened at the positions of their entries, so that a node that misses one differs. */
const sameState: SystemProperty<Words, Seen> = {
  name: "SameStateAtPosition",
  kind: "always",
  reads: "nodes",
  holds: ({ nodes }) => {
    const images = new Map<number, string>()
    return nodes.every(({ state }) => {
      if (state === undefined || isKeeper(state)) return true
      const image = state.sessions.map(({ id }) => id).join(" ")
      const first = images.get(state.applied)
      images.set(state.applied, image)
      return first === undefined || first === image
    })
  }
}

const fresh: SystemProperty<Words, Seen> = {
  name: "ReadIndexFresh",
  kind: "always",
  reads: "history",
  holds: ({ history: { stale } }) => stale === undefined
}

const isServed: SystemProperty<Words, Seen> = {
  name: "a client is answered",
  kind: "sometimes",
  reads: "history",
  holds: ({ history: { told } }) => told > 0
}

/** For the catalogue. */
export const sharedLogEntry: Entry = systemEntry({
  name: "shared-log",
  summary: "replicas on a shared log, the code that runs in production",
  elsewhere: "the idea is that of Delos",
  parameters: {
    nodes: whole("number of nodes, without the log", 2, 1, 4),
    proposals: whole("number of entries that clients propose", 2, 0, 4),
    reads: whole("number of reads of clients", 0, 0, 4),
    beats: whole("maximum number of timeouts after which a node looks for new entries", 0, 0, 4),
    crashes: whole("maximum number of crashes", 0, 0, 4),
    restarts: whole("maximum number of restarts", 0, 0, 4)
  },
  mutants: Object.fromEntries(Object.entries(bugs).map(([name, { bug }]) => [name, bug])),
  bounds: {
    "L1-unconfirmed-read": { proposals: 1, reads: 1 }
  }
}, (values, mutant) => sharedLog({ ...values, rules: mutant === undefined ? undefined : bugs[mutant]?.rules }))
