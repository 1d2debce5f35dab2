/**
 * Multi-Paxos during membership changes, with the code that runs in production, as a finite model. Its claims are those
 * of `MultiPaxos.ts`, which hold for any configuration.
 *
 * Model: that of `MultiPaxos.ts`, on ordered channels. Writes are atomic by default. Operators send their requests at
 * the same time, each once and to any node.
 *
 * @since 0.1.0
 */
import type { Entry, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import type { Seen } from "./MultiPaxos.js"
import { multiPaxos } from "./MultiPaxos.js"
import type { Plant, Words } from "./MultiPaxosBugs.js"
import { bugs } from "./MultiPaxosBugs.js"
import { operations } from "./Operations.js"

const parameters = {
  nodes: whole("number of nodes", 3, 2, 5),
  voters: whole("number of initial voters; the other nodes are not members yet", 2, 1, 5),
  elections: whole("maximum number of election timeouts; a node with a timeout tries to become the leader", 2, 1, 6),
  proposals: whole("number of entries that clients propose", 0, 0, 2),
  crashes: whole("maximum number of crashes, each followed by a restart", 0, 0, 2),
  ask: word("the request of the operator", [
    "replace",
    "add",
    "remove",
    "shrink",
    "learn",
    "add-and-remove",
    "transfer"
  ]),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["atomic", "delayed"]),
  "snapshot-every": whole(
    "number of applied entries between two snapshots, whose images are made later; 0 means no snapshots",
    0,
    0,
    4
  )
} as const

/**
 * Returns the model within these bounds, with a planted bug.
 *
 * @since 0.1.0
 * @category constructors
 */
export const multiPaxosMembers = (given: ValuesOf<typeof parameters>, plant?: Plant): SystemModel<Words, Seen> =>
  multiPaxos({
    nodes: given.nodes,
    voters: given.voters,
    elections: given.elections,
    proposals: given.proposals,
    administration: operations[given.ask](given.nodes),
    faults: { crashes: given.crashes, restarts: given.crashes },
    network: NetworkModels.ordered(),
    durability: given.durability,
    snapshotEvery: given["snapshot-every"] === 0 ? undefined : given["snapshot-every"],
    plant
  })

const bounds: NonNullable<Entry["bounds"]> = {
  "P16-behind-stop-sign": { proposals: 1 },
  "P16-two-live": {},
  "P21-members-of-today": { nodes: 2, voters: 1, ask: "add", proposals: 1, "snapshot-every": 1 }
}

const shown = bugs.filter(({ name }) => bounds[name] !== undefined)

/** The entry of the catalogue. */
export const multiPaxosMembersEntry: Entry = {
  name: "multi-paxos-members",
  summary: "Multi-Paxos, the code that runs in production, while its members change",
  elsewhere: "the stop sign is that of Omni-Paxos",
  parameters,
  mutants: Object.fromEntries(shown.map(({ bug, name }) => [name, bug])),
  bounds,
  build: (values, mutant, reader) =>
    reader.system(
      // the catalogue has checked the values against the parameters
      multiPaxosMembers(values as ValuesOf<typeof parameters>, shown.find(({ name }) => name === mutant)?.plant)
    )
}
