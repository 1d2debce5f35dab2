/**
 * The liveness of Raft, with the code that runs in production, under partial synchrony.
 *
 * Guarantee: from some point on one node leads, every node follows it, and all entries that it appended are committed
 * at every node. If no message is lost, every request is answered. This holds for all runs that enter at most
 * `elections` terms: by chance, elections may split again and again, and no clock excludes that.
 * Model: asynchronous until GST. Then messages arrive within a tick, and timers fire within the ranges of the default
 * configuration. A tick is the heartbeat interval. Before GST, timers fire at any moment. A channel has at most
 * `channel` messages, and longer runs are excluded. Writes are atomic, and no node crashes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Local, SystemModel, SystemProperty } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import { partiallySynchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import type { Start, Words } from "./Raft.js"
import { raft } from "./Raft.js"
import type { Plant } from "./RaftBugs.js"
import { stalls } from "./RaftBugs.js"

interface Options {
  readonly nodes: number
  readonly elections: number
  readonly proposals: number
  readonly channel: number
  readonly isLossy: boolean
  /** Whether GST is before the first step. */
  readonly isStable: boolean
  readonly start: Start | undefined
  readonly plant: Plant | undefined
}

/** The default heartbeat interval. With a longer tick, heartbeats could be sent without any delay. */
const tick = 60

const liveness = (options: Options): SystemModel<Words, undefined> => {
  const { channel, elections, isLossy, isStable, nodes, plant, proposals, start } = options
  const base = raft({ nodes, elections, proposals, start, plant, durability: "atomic" })
  return makeSystem<Words, undefined>({
    name: "raft-liveness",
    nodes: base.nodes,
    protocol: base.protocol,
    network: NetworkModels.ordered({ lossy: isLossy }),
    time: partiallySynchronous({ delta: tick, tick }),
    clients: base.clients,
    history: noHistory,
    nodeBoundary: base.nodeBoundary,
    boundary: (system) =>
      (!isStable || system.isStable || isFresh(system.nodes)) && mostOnAChannel(system.network) <= channel,
    properties: [
      settles,
      mayBe,
      ...(proposals > 0 && !isLossy ? [answers] : [])
    ]
  })
}

const isFresh = (nodes: ReadonlyArray<Local<Words>>): boolean =>
  nodes.every(({ deadlines, state }) => state?.role._tag === "Follower" && deadlines?.length !== 0)

const mostOnAChannel = (network: ReadonlyArray<{ readonly from: NodeId; readonly to: NodeId }>): number => {
  const counts = new Map<string, number>()
  for (const { from, to } of network) counts.set(`${from} ${to}`, (counts.get(`${from} ${to}`) ?? 0) + 1)
  return Math.max(0, ...counts.values())
}

const isSettled = ({ nodes }: { readonly nodes: ReadonlyArray<Local<Words>> }): boolean =>
  nodes.some(({ state: leader }) =>
    leader?.role._tag === "Leader" &&
    nodes.every(({ state }) => state?.leader === leader.self && state?.commit === leader.durable.log.last)
  )

const settles: SystemProperty<Words, undefined> = {
  name: "everybody follows a leader and has committed its log",
  kind: "eventuallyAlways",
  reads: "nodes",
  holds: isSettled
}

const mayBe: SystemProperty<Words, undefined> = {
  name: "that comes about",
  kind: "sometimes",
  reads: "nodes",
  holds: isSettled
}

const answers: SystemProperty<Words, undefined> = {
  name: "a request is answered",
  kind: "leadsTo",
  from: ({ clients }) => clients.some(({ open }) => open !== undefined),
  to: ({ clients }) => clients.every(({ open }) => open === undefined)
}

const mutants = Object.fromEntries(stalls.map(({ bug, name }) => [name, bug]))

/** The entry of the catalogue. */
export const raftLivenessEntry: Entry = {
  ...systemEntry(
    {
      name: "raft-liveness",
      summary: "the progress of Raft, the code that runs in production, once messages arrive in time",
      elsewhere: "partial synchrony is that of Dwork, Lynch and Stockmeyer",
      parameters: {
        nodes: whole("number of nodes", 2, 2, 3),
        elections: whole("maximum number of terms", 1, 1, 4),
        proposals: whole("number of entries that clients propose", 1, 0, 2),
        channel: whole("maximum number of messages in flight from one node to another", 1, 1, 3),
        network: word("whether messages may be lost before the global stabilization time", ["ordered", "lossy"]),
        stable: word("when messages begin to arrive in time: at some later moment, or from the start (first)", [
          "later",
          "first"
        ]),
        start: word("initial content of the disks: nothing, or an entry that n1 lacks", ["empty", "behind"])
      },
      mutants
    },
    (given, mutant) =>
      liveness({
        nodes: given.nodes,
        elections: given.elections,
        proposals: given.proposals,
        channel: given.channel,
        isLossy: given.network === "lossy",
        isStable: given.stable === "first",
        start: given.start === "behind" ? { term: 1, logs: [[], [1], [1]] } : undefined,
        plant: stalls.find(({ name }) => name === mutant)?.plant
      })
  ),
  bounds: {
    "R30-reset-on-request": { stable: "first", start: "behind", proposals: 0 },
    "R47-never-sends-again": { network: "lossy", proposals: 0 }
  }
}
