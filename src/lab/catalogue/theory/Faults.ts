/**
 * Witnesses of 4.1 and 4.2: kinds of faults, and how they are tolerated.
 *
 * @since 0.1.0
 */
import { floodSet } from "../../../protocols/flood-set/FloodSet.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, synchronous } from "../../model/TimeModel.js"
import { broadcast } from "./Byzantine.js"
import { consensus } from "./Exchange.js"
import type { Options } from "./seed/Paxos.js"
import { corrected, paxos } from "./seed/Paxos.js"
import { cells } from "./Verified.js"
import type { Row } from "./Witness.js"
import { system } from "./Witness.js"

/** One proposer that stays up, and acceptors that may crash. */
const alone = (options: Partial<Options>) => ({
  ...paxos({ rules: corrected, values: ["x"], ...options }),
  boundary: ({ nodes }: { readonly nodes: ReadonlyArray<{ readonly up: boolean }> }) => nodes[0]!.up
})

const flooding = (time: TimeModel) =>
  consensus({ name: "FloodSet", proposals: [0, 1, 2], protocol: (place) => floodSet(place, 2), time })

const recovering = { ...ofSystems, restarts: "weak" } as const

const safety = ["agreement", "validity"]

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "4.1.1",
    statement: "FM = (types, timing, bound, recovery)",
    witnesses: [
      {
        claim: "f crashes: Paxos decides",
        bounds: "1 proposer, 3 acceptors, 1 of which crashes",
        predicted: "Holds",
        run: () => system(alone({ faults: { crashes: 1 } }), "termination")
      },
      {
        claim: "f + 1 crashes: Paxos decides",
        bounds: "1 proposer, 3 acceptors, 2 of which crash",
        predicted: "Violated",
        without: "the bound",
        run: () => system(alone({ faults: { crashes: 2 } }), "termination")
      },
      {
        claim: "f + 1 crashes that recover: Paxos decides",
        bounds: "1 proposer, 3 acceptors, 2 of which crash and restart; no message is lost",
        predicted: "Holds",
        run: () => {
          const model = alone({ faults: { crashes: 2, restarts: 2 } })
          // this proposer never sends a message again
          return system({ ...model, fairness: recovering, inFlightAtCrash: "kept" }, "termination")
        }
      },
      {
        claim: "f + 1 crashes: Paxos stays safe",
        bounds: "2 proposers, 3 acceptors, 2 crashes of any node",
        predicted: "Holds",
        run: () => system(paxos({ rules: corrected, faults: { crashes: 2 } }), safety)
      },
      {
        claim: "Paxos that waits for n - f acceptors has agreement with n = 2f",
        bounds: "2 proposers, 2 acceptors, quorum 1",
        predicted: "Violated",
        without: "n > 2f",
        run: () => system(paxos({ rules: corrected, acceptors: 2, quorum: 1 }), "agreement", { exhaustive: false })
      }
    ]
  },
  {
    kind: "Def",
    number: "4.1.2",
    statement: "crash, omission, timing, Byzantine; and crash with recovery",
    witnesses: [
      {
        claim: "consistent broadcast keeps agreement and validity if a node lies",
        bounds: "4 nodes, quorum 3, 3 lies",
        predicted: "Holds",
        run: () => system(broadcast(4, 3, 1, "liar"), safety)
      },
      {
        claim:
          "it keeps them if the node is silent, and if every message may be lost: an omission is a weaker fault than a lie",
        bounds: "4 nodes, quorum 3",
        predicted: "Holds",
        run: () => system({ ...broadcast(4, 3, 1, "silent"), network: NetworkModel.unordered({ lossy: true }) }, safety)
      },
      {
        claim: "it keeps them if two nodes crash: a crash is a weaker fault than an omission",
        bounds: "4 nodes, quorum 3, of which one is silent and another crashes",
        predicted: "Holds",
        run: () => {
          const model = broadcast(4, 3, 1, "silent")
          return system({ ...model, faults: { ...model.faults, crashes: 1 } }, safety)
        }
      },
      {
        claim: "FloodSet has agreement if no message is late",
        bounds: "3 nodes, 2 rounds, no crash",
        predicted: "Holds",
        run: () => system(flooding(synchronous), "agreement")
      },
      {
        claim: "FloodSet has agreement if messages may be late",
        bounds: "3 nodes, 2 rounds, no crash",
        predicted: "Violated",
        without: "the bound on the delay",
        run: () => system(flooding(asynchronous), "agreement")
      }
    ]
  },
  {
    kind: "Def",
    number: "4.2.1",
    statement: "FA: S x F -> S'",
    witnesses: [
      {
        claim: "a crash at any step of Paxos: the node restarts with the state on its disk, and nothing is lost",
        bounds: "2 proposers, 3 acceptors, 1 crash and 1 restart of any node",
        predicted: "Holds",
        run: () =>
          system(paxos({ rules: corrected, faults: { crashes: 1, restarts: 1 } }), [
            "an acceptor is what its disk says",
            "agreement"
          ])
      },
      {
        claim: "agreement",
        bounds: "2 proposers, 3 acceptors, 1 crash and 1 restart of any node",
        predicted: "Violated",
        without: "the disk",
        run: () =>
          system(
            paxos({ rules: { ...corrected, durable: false }, faults: { crashes: 1, restarts: 1 } }),
            "agreement",
            { exhaustive: false }
          )
      }
    ]
  },
  {
    kind: "Alg",
    number: "4.2.1",
    statement: "failure detector: timeout and suspicion; each class in its time model",
    witnesses: [
      {
        claim: "P in rounds: strong completeness and strong accuracy",
        bounds: "3 nodes, 2 crashes",
        predicted: "Holds",
        run: () => cells("timeout-detector", "rounds, 2 crashes (3 nodes)", ["strong completeness", "strong accuracy"])
      },
      {
        claim: "strong accuracy",
        bounds: "2 nodes, 1 crash, a time-out beyond delta; GST at any moment",
        predicted: "Violated",
        without: "bounds that apply from the start",
        run: () => cells("timeout-detector", "GST, 1 crash (2 nodes, timeout 3)", ["strong accuracy"])
      },
      {
        claim: "eventual P: strong completeness and eventual strong accuracy",
        bounds: "2 nodes, 1 crash, a time-out beyond delta; GST at any moment",
        predicted: "Holds",
        run: () =>
          cells("timeout-detector", "GST, 1 crash (2 nodes, timeout 3)", [
            "strong completeness",
            "eventual strong accuracy"
          ])
      },
      {
        claim: "eventual strong accuracy",
        bounds: "2 nodes, 1 crash",
        predicted: "Violated",
        without: "GST: time is asynchronous",
        run: () => cells("timeout-detector", "1 crash (2 nodes)", ["eventual strong accuracy"])
      }
    ]
  }
]
