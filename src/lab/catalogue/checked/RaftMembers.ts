/**
 * Raft during membership changes, with the code that runs in production, as a finite model. Its claims are those of
 * `Raft.ts`, which hold for any configuration.
 *
 * Model: that of `Raft.ts`, on ordered channels. Writes are atomic by default, and a node that hears from a leader may
 * vote for another one. Operators send their requests at the same time, each once and to any node.
 *
 * Covered, with every claim true in every state (distinct states, depth):
 * - 2 voters and a new node, 2 elections: adding it 10,186, 33; replacing a voter by it 5,434, 34.
 * - 3 voters, 2 elections, one voter is removed: 524,790, 35.
 *
 * @since 0.1.0
 */
import type { Entry, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { operations } from "./Operations.js"
import type { Seen, Start, Words } from "./Raft.js"
import { raft } from "./Raft.js"
import type { Plant } from "./RaftBugs.js"
import { membershipBugs } from "./RaftMembershipBugs.js"

/** The first content of the disks. */
const starts: { readonly [name: string]: Start | undefined } = {
  empty: undefined,
  /** n1 led term 1. No other node received its change to a configuration with n1 alone. */
  joint: { term: 1, logs: [[{ term: 1, voters: [0], outgoing: [0, 1, 2] }]] },
  /** n1 led term 1. No other node received its removal of n2. */
  removal: { term: 1, logs: [[{ term: 1, voters: [0, 2, 3] }]] }
}

const parameters = {
  nodes: whole("number of nodes", 3, 2, 5),
  voters: whole("number of initial voters; the other nodes are not members yet", 2, 1, 5),
  elections: whole("maximum number of terms, and of election timeouts", 1, 1, 4),
  proposals: whole("number of entries that clients propose", 0, 0, 2),
  crashes: whole("maximum number of crashes, each followed by a restart", 0, 0, 2),
  ask: word("the request of the operator", [
    "replace",
    "add",
    "remove",
    "shrink",
    "learn",
    "add-and-remove",
    "transfer",
    "nothing"
  ]),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["atomic", "delayed"]),
  "snapshot-every": whole(
    "number of applied entries between two snapshots, whose images are made later; 0 means no snapshots",
    0,
    0,
    4
  ),
  start: word("initial content of the disks", ["empty", "joint", "removal"])
} as const

/**
 * Returns the model within these bounds, with a planted bug.
 *
 * @since 0.1.0
 * @category constructors
 */
export const raftMembers = (given: ValuesOf<typeof parameters>, plant?: Plant): SystemModel<Words, Seen> =>
  raft({
    nodes: given.nodes,
    voters: given.voters,
    elections: given.elections,
    proposals: given.proposals,
    administration: operations[given.ask](given.nodes),
    voteLease: false,
    faults: { crashes: given.crashes, restarts: given.crashes },
    network: NetworkModels.ordered(),
    durability: given.durability,
    snapshotEvery: given["snapshot-every"] === 0 ? undefined : given["snapshot-every"],
    isImagedLater: given["snapshot-every"] > 0,
    start: starts[given.start],
    plant
  })

const bounds: NonNullable<Entry["bounds"]> = {
  "R13-change-before-commit": { nodes: 4, voters: 4, ask: "remove", start: "removal" },
  "R14-several-changes": { ask: "add-and-remove" },
  "R14-effective-when-committed": { ask: "add-and-remove" },
  "R15-leaves-joint-early": { proposals: 1 },
  "R16-half-elects": { voters: 3, elections: 2, ask: "nothing", start: "joint" },
  "R16-half-commits": { voters: 3, ask: "shrink" },
  "R18-learner-counted": { voters: 1, ask: "learn" },
  "R18-learner-stands": { elections: 2, ask: "nothing" },
  "R19-members-of-today": { ask: "learn", voters: 1, nodes: 2, "snapshot-every": 1 }
}

const shown = membershipBugs.filter(({ name }) => bounds[name] !== undefined)

/**
 * The entry of the catalogue. Bugs that are missing here are found by the simulator: they need clocks, or more steps
 * than a search can take.
 */
export const raftMembersEntry: Entry = {
  name: "raft-members",
  summary: "Raft, the code that runs in production, while its members change",
  elsewhere: "the rules are those of Ongaro's thesis, chapter 4, and of his correction of 2015",
  parameters,
  mutants: Object.fromEntries(shown.map(({ bug, name }) => [name, bug])),
  bounds,
  build: (values, mutant, reader) =>
    reader.system(
      // the catalogue has checked the values against the parameters
      raftMembers(values as ValuesOf<typeof parameters>, shown.find(({ name }) => name === mutant)?.plant)
    )
}
