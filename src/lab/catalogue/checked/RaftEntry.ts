/**
 * Raft for the catalogue: `synod check raft`. Its planted bugs are those of `RaftBugs`. Each has its own bounds,
 * because most need smaller ones than the model's defaults.
 */
import type { Entry, Parameter, Values, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import type { Seen, Start, Words } from "./Raft.js"
import { raft } from "./Raft.js"
import type { Plant } from "./RaftBugs.js"
import { bugs } from "./RaftBugs.js"

const late = { _tag: "Appended", term: 1, match: 2 } as const

/** Possible disks of three nodes in term 3, the latest term of any node. */
const starts = {
  /** n1 and n3 led terms 2 and 3. Each wrote an entry that no other node has. */
  "two-tails": { term: 3, logs: [[2], [], [3]] },
  /** n1 and n2 led terms 2 and 1. Each wrote an entry that no other node has. */
  "two-heads": { term: 3, logs: [[2], [1], []] },
  /** n2 led term 2, and no other node has its entry. Two of three nodes have the entries of term 3. */
  fork: { term: 3, logs: [[1, 3], [1, 2], [1, 3]] },
  /** An entry is committed, and n1 does not have it. */
  behind: { term: 3, logs: [[], [1], [1]] },
  /** n1 wrote three entries in term 1, and n2 one in term 2. */
  "long-and-old": { term: 3, logs: [[1, 1, 1], [2], []] },
  /** Every node has the first entry, and a client was told of it. */
  acknowledged: { term: 3, logs: [[1], [1], [1]], told: 1 },
  /** The first entry is committed, and n3 does not have it. */
  missed: { term: 3, logs: [[1], [1], []] },
  /** Two entries were committed at n1 and n2, and a client was told of them. Then n2 lost its disk. */
  lost: { term: 3, logs: [[1, 1]], lost: 1, told: 2 },
  /** n3 led term 2, and wrote two entries that no other node has. */
  tail: { term: 3, logs: [[], [], [2, 2]] },
  /**
   * n2 acknowledged two entries to n1 in term 1, and the answer is still in transit. n1 lost its own copy of the second
   * one. n3 led term 2 and replaced that of n2.
   */
  "late-answer": { term: 3, logs: [[1], [1, 2], [1]], flight: [{ from: 1, to: 0, message: late }] }
} satisfies { readonly [name: string]: Start }

type StartName = keyof typeof starts

const isStart = (name: string): name is StartName => Object.hasOwn(starts, name)

const parameters = {
  nodes: whole("number of nodes", 3, 1, 5),
  elections: whole("maximum number of terms, and of election timeouts", 1, 1, 6),
  "extra-timeouts": whole("maximum number of further election timeouts", 0, 0, 8),
  heartbeats: whole("maximum number of heartbeat timers that fire", 0, 0, 8),
  "vote-lease": word("whether a node that hears from a leader votes for no other candidate until a timeout", [
    "on",
    "off"
  ]),
  proposals: whole("number of entries that clients propose", 1, 0, 4),
  commands: whole("number of commands of a client with a session", 0, 0, 4),
  tries: whole("how often that client tries each command", 1, 1, 4),
  reads: whole("number of reads of clients", 0, 0, 4),
  ask: word("where clients send requests: to any node (any), or entries to the second and reads to the first (apart)", [
    "any",
    "apart"
  ]),
  crashes: whole("maximum number of crashes", 0, 0, 4),
  restarts: whole("maximum number of restarts", 0, 0, 4),
  drops: whole("maximum number of lost messages", 0, 0, 4),
  duplicates: whole("maximum number of duplicated messages", 0, 0, 4),
  network: word("order in which messages arrive", ["unordered", "ordered"]),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["delayed", "atomic"]),
  "entries-per-message": whole("maximum number of entries in a message", 8, 1, 8),
  "snapshot-every": whole("number of applied entries between two snapshots; 0 means no snapshots", 0, 0, 8),
  images: word("when the image of a snapshot is made: in the step that requests it (at-once), or later", [
    "at-once",
    "later"
  ]),
  start: word("initial content of the disks", ["empty", ...Object.keys(starts)])
} satisfies { readonly [name: string]: Parameter }

type Given = ValuesOf<typeof parameters>

/**
 * Builds the model from the values of all its parameters, with a planted bug if one is given. Throws a `RangeError` if
 * `start` has a different number of nodes.
 */
export const raftOf = (values: Values, plant: Plant | undefined): SystemModel<Words, Seen> => {
  const given = values as Given // the catalogue has checked them against the parameters
  const start = isStart(given.start) ? starts[given.start] : undefined
  if (start !== undefined && given.nodes !== 3) throw new RangeError(`--start: ${given.start} is of 3 nodes`)
  const lossy = given.drops > 0
  return raft({
    nodes: given.nodes,
    elections: given.elections,
    extraTimeouts: given["extra-timeouts"],
    heartbeats: given.heartbeats,
    voteLease: given["vote-lease"] === "on",
    proposals: given.proposals,
    commands: given.commands,
    tries: given.tries,
    reads: given.reads,
    isApart: given.ask === "apart",
    faults: {
      crashes: given.crashes,
      restarts: given.restarts,
      drops: given.drops,
      duplicates: given.duplicates
    },
    network: given.network === "ordered" ? NetworkModels.ordered({ lossy }) : NetworkModels.unordered({ lossy }),
    durability: given.durability === "atomic" ? "atomic" : "delayed",
    entriesPerMessage: given["entries-per-message"],
    snapshotEvery: given["snapshot-every"] === 0 ? undefined : given["snapshot-every"],
    isImagedLater: given.images === "later",
    start,
    plant
  })
}

/** A small model that shows a bug. Other values are the defaults, except that clients send no requests. */
const within = (values: Partial<Given>): Values => ({ proposals: 0, ...values } as Values)

/** No node counts as heard, and writes are durable immediately. */
const plain = { "vote-lease": "off", durability: "atomic" } as const
const channels = { ...plain, network: "ordered" } as const
const stale = { ...channels, elections: 2, proposals: 1, reads: 1, ask: "apart", start: "missed" } as const

const later = { nodes: 1, durability: "atomic", proposals: 2, "snapshot-every": 1, images: "later" } as const
/** The leader truncates its log before the third node has any entry. */
const arriving = { ...plain, heartbeats: 1, "snapshot-every": 1, images: "later", start: "tail" } as const

const bounds: { readonly [bug: string]: Values } = {
  "R1-old-term-commit": within({ "vote-lease": "off", "entries-per-message": 1, start: "two-tails" }),
  "R2-hasty-vote": within({ nodes: 2 }),
  "R3-hasty-candidate": within({ nodes: 2 }),
  "R4-votes-twice": within({ "vote-lease": "off", elections: 2 }),
  "R5-own-undurable": within({ nodes: 2, proposals: 1 }),
  "R6-early-ack": within({}),
  "R9-fresh-leader-read": within({ ...channels, reads: 1, start: "acknowledged" }),
  "R10-unconfirmed-read": within(stale),
  "R11-reused-position": within({ ...stale, heartbeats: 1 }),
  "R20-keeps-trailing-log": within({ ...plain, heartbeats: 1, "snapshot-every": 1, start: "tail" }),
  "R21-truncates-always": within({
    nodes: 2,
    durability: "atomic",
    heartbeats: 1,
    proposals: 1,
    "entries-per-message": 1
  }),
  "R23-prev-term-unchecked": within({ "vote-lease": "off", start: "two-heads" }),
  "R24-commits-uncovered": within({ ...plain, "entries-per-message": 1, start: "fork" }),
  "R25-raw-heartbeat-commit": within({ ...plain, heartbeats: 1, "entries-per-message": 1, start: "fork" }),
  "R26-below-quorum": within({ nodes: 2 }),
  "R27-other-leaders-acks": within({ "vote-lease": "off", start: "late-answer" }),
  "R29-no-up-to-date-check": within({ ...channels, elections: 2, start: "behind" }),
  "R29-index-before-term": within({ ...channels, elections: 2, start: "long-and-old" }),
  "R32-minority-elects": within({ elections: 2 }),
  "R36-blank-voter": within({ ...channels, reads: 1, start: "lost" }),
  "R36-log-lost-on-term-change": within({ nodes: 2, "vote-lease": "off", elections: 2 }),
  "R41-sessions-not-in-snapshot": within({
    nodes: 1,
    durability: "atomic",
    elections: 2,
    commands: 1,
    crashes: 1,
    restarts: 1,
    "snapshot-every": 1
  }),
  "R49-cuts-before-image": within({ ...later, elections: 1 }),
  "R49-image-of-another-index": within({ ...later, elections: 1 }),
  "R49-takes-replaced-image": within({ ...later, elections: 1 }),
  "R50-writes-at-arrival": within(arriving),
  "R50-acknowledges-at-arrival": within(arriving),
  "R50-image-of-another-arrival": within(arriving)
}

/** The entry of the catalogue. */
export const raftEntry: Entry = {
  name: "raft",
  summary: "Raft, the code that runs in production, over a key-value store",
  elsewhere: "the rules are those of Ongaro and Ousterhout",
  parameters,
  mutants: Object.fromEntries(bugs.map(({ bug, name }) => [name, bug])),
  bounds,
  build: (values, mutant, reader) => reader.system(raftOf(values, bugs.find(({ name }) => name === mutant)?.plant))
}
