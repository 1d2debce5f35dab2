/**
 * Two-phase commit for the catalogue: `synod check two-phase-commit-protocol`. Its planted bugs are those of
 * `TwoPhaseCommitBugs`, each with the faults that show it.
 */
import type { Entry, Parameter, Values, ValuesOf } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import { twoPhaseCommit } from "./TwoPhaseCommit.js"
import { bugs } from "./TwoPhaseCommitBugs.js"

const parameters = {
  participants: whole("number of participants", 2, 1, 4),
  coordinator: word("whether the coordinator is also a participant", ["apart", "takes-part"]),
  readers: whole("number of participants that have nothing to commit", 0, 0, 4),
  peers: word("whether a participant in doubt also asks the other participants", ["silent", "asked"]),
  decision: word("where the decision is stored: on the coordinator's disk (own), or in a replicated log (log)", [
    "own",
    "log"
  ]),
  begins: whole("how often the client requests the transaction", 1, 1, 3),
  client: word("whether the client may abandon the transaction", ["stays", "leaves"]),
  crashes: whole("maximum number of crashes", 0, 0, 4),
  restarts: whole("maximum number of restarts", 0, 0, 4),
  drops: whole("maximum number of lost messages", 0, 0, 4),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["atomic", "delayed"])
} satisfies { readonly [name: string]: Parameter }

type Given = Partial<ValuesOf<typeof parameters>>

const restart = { crashes: 1, restarts: 1 } satisfies Given

/** The smallest faults that show a bug. */
const bounds: { readonly [bug: string]: Given } = {
  "forget-promise": restart,
  "forget-commit": restart,
  "forget-outcome": restart,
  "forget-epoch": { ...restart, participants: 1, begins: 2 },
  "hasty-vote": { ...restart, participants: 1, durability: "delayed" },
  "hasty-commit": { ...restart, durability: "delayed" },
  "unlogged-refusal": { ...restart, peers: "asked" },
  "refuses-after-restart": { ...restart, readers: 1, peers: "asked" },
  "no-vote-timeout": { drops: 1 },
  "no-inquiry": { drops: 1 },
  "silent-coordinator": { drops: 1 },
  "answers-before-recovery": restart,
  "runs-again": { participants: 1, begins: 2 },
  "leaves-after-decision": { participants: 1, decision: "log", client: "leaves" }
}

/** The entry for the catalogue. */
export const twoPhaseCommitEntry: Entry = systemEntry(
  {
    name: "two-phase-commit-protocol",
    summary: "two-phase commit with presumed abort, the code that runs in production",
    elsewhere: "the rules are those of R* and of Bernstein, Hadzilacos and Goodman",
    parameters,
    mutants: Object.fromEntries(bugs.map(({ bug, name }) => [name, bug])),
    bounds: bounds as { readonly [bug: string]: Values } // every value is present
  },
  (given, mutant) =>
    twoPhaseCommit({
      participants: given.participants,
      isCoordinatorIn: given.coordinator === "takes-part",
      readers: given.readers,
      isCooperative: given.peers === "asked",
      decision: given.decision,
      begins: given.begins,
      isLeaving: given.client === "leaves",
      faults: { crashes: given.crashes, restarts: given.restarts, drops: given.drops },
      durability: given.durability,
      wrap: bugs.find(({ name }) => name === mutant)?.wrap
    })
)
