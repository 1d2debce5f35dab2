/**
 * Verifies Paxos Commit, from the file that runs in production, against the pack of atomic commit.
 *
 * Guarantee: AC1 to AC4 in every row. With f = 1, AC5 holds with any single crash if messages arrive in time. With f =
 * 0, which is two-phase commit, the same crash blocks.
 */
import type { Row, Subject } from "../../model/Pack.js"
import type { Options } from "../checked/PaxosCommit.js"
import { claims, paxosCommit } from "../checked/PaxosCommit.js"
import type { Mutant } from "../checked/PaxosCommitBugs.js"
import { mutants } from "../checked/PaxosCommitBugs.js"
import * as AtomicCommit from "../packs/AtomicCommit.js"
import { system } from "../packs/Rows.js"

const row = (options: Options, limits: Row["limits"] = {}): Row => {
  const { durability, f, isSettled, isSuspected, participants } = options
  const setting = [
    `f = ${f}`,
    participants === 1 ? "1 participant" : `${participants} participants`,
    ...(durability === "delayed" ? ["delayed writes"] : []),
    ...(isSettled === true ? ["the client repeats its request"] : []),
    ...(isSuspected === true ? ["a store suspects the coordinator"] : [])
  ].join(", ")
  // only a new leader recovers a lost vote, so a row that allows none keeps the messages of a crashed node
  const inFlightAtCrash = options.takeovers === 0 ? "kept" : "lost"
  return system({ ...paxosCommit(options), inFlightAtCrash }, claims(participants), { setting, limits })
}

/** The protocol to verify. */
export const subject: Subject = {
  name: "paxos-commit",
  summary: "Paxos Commit: a coordinator and 2 participants. All are acceptors, or only the coordinator if f is 0",
  pack: AtomicCommit.pack,
  mutants,
  rows: (name) => {
    const mutant = name as Mutant | undefined // the verifier has checked the name
    const blocked = {
      "AC5 termination":
        "with one acceptor it blocks: participants that voted yes wait for an acceptor that does not restart"
    }
    const leaderless = {
      "AC5 termination": "a ballot with a partial roster leaves votes to the next leader, and this row allows none"
    }
    const crashes = { crashes: 1 }
    const back = { crashes: 1, restarts: 1 }
    return [
      row({ f: 0, participants: 2, mutant }),
      row({ f: 0, participants: 2, faults: crashes, mutant }, blocked),
      row({ f: 0, participants: 2, faults: back, mutant }),
      row({ f: 0, participants: 1, faults: back, durability: "delayed", mutant }),
      row({ f: 0, participants: 1, faults: back, isSettled: true, mutant }),
      row({ f: 1, participants: 1, takeovers: 0, faults: back, isSettled: true, mutant }),
      row({ f: 1, participants: 1, takeovers: 1, mutant }),
      row({ f: 0, participants: 1, faults: back, isSettled: true, isSuspected: true, mutant }),
      row({ f: 1, participants: 1, takeovers: 0, faults: back, isSuspected: true, mutant }, leaderless),
      row({ f: 1, participants: 2, takeovers: 0, isSuspected: true, mutant }, leaderless),
      row({ f: 0, participants: 2, isTimed: true, faults: crashes, mutant }, blocked),
      row({ f: 1, participants: 1, isTimed: true, faults: crashes, mutant }),
      row({ f: 1, participants: 2, isTimed: true, faults: crashes, mutant })
    ]
  }
}
