/**
 * Verifies two-phase commit, from the files that run in production, against the pack of atomic commit: a coordinator
 * and two participants with one transaction, on a network that repeats messages. The application of each participant
 * may vote yes or no.
 *
 * Guarantee: AC1 to AC4 in every row. AC5 if every crashed node returns. If the coordinator does not return,
 * participants that voted yes are in doubt forever.
 */
import type { Row, Subject } from "../../model/Pack.js"
import type { Options } from "../checked/TwoPhaseCommit.js"
import { twoPhaseCommit } from "../checked/TwoPhaseCommit.js"
import { bugs } from "../checked/TwoPhaseCommitBugs.js"
import * as AtomicCommit from "../packs/AtomicCommit.js"
import { system } from "../packs/Rows.js"

/** The planted bugs that these rows show. `synod check two-phase-commit-protocol` has all of them. */
const shown = [
  "no-is-yes",
  "yes-is-no",
  "abort-in-doubt",
  "forget-promise",
  "forget-commit",
  "forget-outcome",
  "silent-coordinator"
]

/** The protocol to verify. */
export const subject: Subject = {
  name: "two-phase-commit",
  summary:
    "two-phase commit with presumed abort: a coordinator and 2 participants, on a network that duplicates messages",
  pack: AtomicCommit.pack,
  mutants: Object.fromEntries(bugs.filter(({ name }) => shown.includes(name)).map(({ bug, name }) => [name, bug])),
  rows: (mutant) => {
    const wrap = bugs.find(({ name }) => name === mutant)?.wrap
    const row = (options: Omit<Options, "participants">, limits?: Row["limits"], setting?: string): Row => {
      const model = twoPhaseCommit({ participants: 2, wrap, ...options })
      return system(model, model.properties, { setting, limits })
    }
    const blocked = {
      "AC5 termination": "it blocks: participants that voted yes wait for a coordinator that does not restart"
    }
    return [
      row({ faults: {} }),
      row({ faults: { drops: 1 } }),
      row({ faults: { crashes: 1 } }, blocked),
      row({ faults: { crashes: 1, restarts: 1 } }),
      row({ faults: { crashes: 1, restarts: 1 }, durability: "delayed" }, undefined, "delayed writes"),
      row(
        { faults: { crashes: 1, restarts: 1 }, isCooperative: true },
        undefined,
        "participants in doubt ask each other"
      ),
      row({ faults: { crashes: 2, restarts: 1 } }, blocked),
      row({ faults: { crashes: 2, restarts: 2 } })
    ]
  }
}
