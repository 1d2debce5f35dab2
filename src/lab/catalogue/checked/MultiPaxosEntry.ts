/**
 * Multi-Paxos for the catalogue: `synod check multi-paxos`. Its planted bugs are those of `MultiPaxosBugs`, each with
 * its own bounds.
 */
import type { Entry, Parameter, Values, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Start } from "./MultiPaxos.js"
import { multiPaxos } from "./MultiPaxos.js"
import { bugs } from "./MultiPaxosBugs.js"

/** Possible disks of three nodes. */
const starts = {
  /** n1 led round 2, and n3 round 3. Each wrote an entry that no other node has. */
  "two-tails": [[[2, 0]], [], [[3, 2]]],
  /** n1 wrote three entries in round 1, and n2 one in round 2. */
  "long-and-old": [[[1, 0], [1, 0], [1, 0]], [[2, 1]], []],
  /** n1 lost its own copy of the second entry, which n2 has, and wrote another one in its next ballot. */
  replaced: [[[1, 0], [2, 0]], [[1, 0], [1, 0]], []],
  /** The first entry is decided, and n3 does not have it. */
  missed: [[[1, 0]], [[1, 0]], []],
  /** Two entries were decided at n1 and n2, and a client was told of them. Then n2 lost its disk. */
  lost: [[[1, 0], [1, 0]], [], []]
} satisfies { readonly [name: string]: Start }

const isStart = (name: string): name is keyof typeof starts => Object.hasOwn(starts, name)

const parameters = {
  nodes: whole("number of nodes", 3, 1, 5),
  elections: whole("maximum number of election timeouts; a node with a timeout tries to become the leader", 2, 1, 6),
  proposals: whole("number of entries that clients propose", 0, 0, 4),
  reads: whole("number of reads of clients", 0, 0, 4),
  ask: word("where clients send requests: to any node (any), or entries to the second and reads to the first (apart)", [
    "any",
    "apart"
  ]),
  crashes: whole("maximum number of crashes", 0, 0, 4),
  restarts: whole("maximum number of restarts", 0, 0, 4),
  network: word("order in which messages arrive", ["unordered", "ordered"]),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["atomic", "delayed"]),
  "entries-per-message": whole("maximum number of entries in a message", 8, 1, 8),
  "snapshot-every": whole(
    "number of applied entries between two snapshots, whose images are made later; 0 means no snapshots",
    0,
    0,
    8
  ),
  start: word("initial content of the disks", ["empty", ...Object.keys(starts)])
} satisfies { readonly [name: string]: Parameter }

type Given = ValuesOf<typeof parameters>

/** The leader truncates its log before the third node has any entry. */
const arriving = { elections: 2, "snapshot-every": 1 } as const

const bounds: { readonly [bug: string]: Partial<Given> } = {
  "P10-hasty-promise": { nodes: 2, elections: 1, durability: "delayed" },
  "P10-early-accepted": { nodes: 2, elections: 1, durability: "delayed" },
  "P11-blank-acceptor": { reads: 1, network: "ordered", start: "lost" },
  "P13-longest-log": { start: "long-and-old" },
  "P14-holes": { nodes: 2, elections: 1, proposals: 2, "entries-per-message": 1 },
  "P15-unsynchronised": { elections: 1, "entries-per-message": 1, start: "replaced" },
  "P17-unconfirmed-read": { network: "ordered", ask: "apart", proposals: 1, reads: 1, start: "missed" },
  "P20-older-ballot": { elections: 1, "entries-per-message": 1, start: "two-tails" },
  "P21-cuts-before-image": { nodes: 1, elections: 1, proposals: 2, "snapshot-every": 1 },
  "P21-image-of-another-index": { nodes: 1, elections: 1, proposals: 2, "snapshot-every": 1 },
  "P21-takes-replaced-image": { nodes: 1, elections: 1, proposals: 2, "snapshot-every": 1 },
  "P22-writes-at-arrival": arriving,
  "P22-accepts-at-arrival": arriving,
  "P22-image-of-another-arrival": arriving
}

/** The other bugs need membership changes. */
const shown = bugs.filter(({ name }) => !name.startsWith("P16") && name !== "P21-members-of-today")

/** The entry of the catalogue. */
export const multiPaxosEntry: Entry = {
  name: "multi-paxos",
  summary: "Multi-Paxos, the code that runs in production, over a key-value store",
  elsewhere: "the rules are Lamport's",
  parameters,
  mutants: Object.fromEntries(shown.map(({ bug, name }) => [name, bug])),
  bounds: bounds as { readonly [bug: string]: Values }, // absent parameters have their defaults
  build: (values, mutant, reader) => {
    const given = values as Given // the catalogue has checked them against the parameters
    const start = isStart(given.start) ? starts[given.start] : undefined
    if (start !== undefined && given.nodes !== 3) throw new RangeError(`--start: ${given.start} is of 3 nodes`)
    return reader.system(multiPaxos({
      nodes: given.nodes,
      elections: given.elections,
      proposals: given.proposals,
      reads: given.reads,
      isApart: given.ask === "apart",
      faults: { crashes: given.crashes, restarts: given.restarts },
      network: given.network === "ordered" ? NetworkModels.ordered() : NetworkModels.unordered(),
      durability: given.durability === "delayed" ? "delayed" : "atomic",
      entriesPerMessage: given["entries-per-message"],
      snapshotEvery: given["snapshot-every"] === 0 ? undefined : given["snapshot-every"],
      start,
      ...(given.start === "lost" ? { lost: 1, told: 2 } : {}),
      plant: bugs.find(({ name }) => name === mutant)?.plant
    }))
  }
}
