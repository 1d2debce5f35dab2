/**
 * Witnesses of 5.1: the definition of consensus, and when it is possible: FLP and DLS.
 *
 * @since 0.1.0
 */
import { floodSet } from "../../../protocols/flood-set/FloodSet.js"
import { synchronous } from "../../model/TimeModel.js"
import type { Options } from "./Exchange.js"
import { consensus, exchange } from "./Exchange.js"
import { outbidding } from "./Outbidding.js"
import { afterStability, beforeStability } from "./RaftRuns.js"
import { corrected, paxos } from "./seed/Paxos.js"
import type { Outcome, Row, Witness } from "./Witness.js"
import { actions, measured, system } from "./Witness.js"

const safety = ["agreement", "validity", "integrity"]
const all = [...safety, "termination"]

/** A single property. It is checked only where the others hold. */
const alone = (
  property: string,
  others: ReadonlyArray<string>,
  ask: (names: string | ReadonlyArray<string>) => Outcome
): Outcome => {
  const rest = ask(others)
  return rest.verdict === "Holds" ? ask(property) : { ...rest, verdict: "Incomplete" }
}

const three = [0, 1, 1]

const shows = (options: Omit<Options, "proposals">, properties: ReadonlyArray<string>): Witness["run"] => () =>
  system(exchange({ proposals: three, ...options }), properties)

const breaks =
  (options: Omit<Options, "proposals">, property: string, others: ReadonlyArray<string>): Witness["run"] => () =>
    alone(property, others, (one) => system(exchange({ proposals: three, ...options }), one))

const rounds = (crashes: number, count: number) =>
  consensus({
    name: "FloodSet",
    proposals: [0, 1, 2],
    protocol: (place) => floodSet(place, count),
    time: synchronous,
    faults: { crashes }
  })

const two = { n1: "x", n2: "y" }
const contended = "3 nodes, 2 propose, ballots by rank; asynchronous, no crash"

const simulated =
  "20 seeds: 3 nodes, 4 clients, 3 s before GST and 10 s after; delay after GST at most 5.2 ms, election time-outs of 300 to 600 ms"

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "5.1.1",
    statement: "consensus C: V x N -> V'",
    witnesses: [
      {
        claim: "an exchange of proposals that waits for all nodes satisfies the consensus pack",
        bounds: "3 nodes, no crash",
        predicted: "Holds",
        run: shows({ enough: 3 }, all)
      },
      {
        claim: "FloodSet satisfies the consensus pack",
        bounds: "3 nodes, 1 crash, 2 synchronous rounds",
        predicted: "Holds",
        run: () => system(rounds(1, 2), all)
      },
      {
        claim: "the naive Paxos, with the missing rules, has the agreement of the pack",
        bounds: "2 proposers, 3 acceptors",
        predicted: "Holds",
        run: () => system(paxos({ rules: corrected }), "agreement")
      },
      {
        claim: "FloodSet satisfies the pack",
        bounds: "3 nodes, 1 crash, 1 synchronous round",
        predicted: "Violated",
        without: "a round without a crash",
        run: () => system(rounds(1, 1), all)
      }
    ]
  },
  {
    kind: "Def",
    number: "5.1.2",
    statement: "agreement, validity, termination, and integrity: once, and only what was proposed",
    witnesses: [
      {
        claim: "the exchange that waits for all nodes has all four properties",
        bounds: "3 nodes, no crash",
        predicted: "Holds",
        run: shows({ enough: 3 }, all)
      },
      {
        claim: "termination",
        bounds: "3 nodes, no crash",
        predicted: "Violated",
        without: "a decision: it never decides, and has the other three properties",
        run: breaks({ enough: 3, decides: "nothing" }, "termination", safety)
      },
      {
        claim: "validity",
        bounds: "3 nodes, no crash",
        predicted: "Violated",
        without: "regard to the proposals: it decides 7",
        run: breaks({ enough: 3, decides: "always 7" }, "validity", ["agreement", "integrity", "termination"])
      },
      {
        claim: "agreement",
        bounds: "3 nodes, no crash",
        predicted: "Violated",
        without: "waiting for all",
        run: breaks({ enough: 2 }, "agreement", ["validity", "integrity", "termination"])
      },
      {
        claim: "integrity",
        bounds: "2 nodes, 1 crash and restart",
        predicted: "Violated",
        without: "its disk: it decides again after a restart",
        run: () =>
          system(
            exchange({ proposals: [0, 1], enough: 1, remembers: false, faults: { crashes: 1, restarts: 1 } }),
            "integrity"
          )
      },
      {
        claim: "integrity, with the disk",
        bounds: "2 nodes, 1 crash and restart",
        predicted: "Holds",
        run: () => system(exchange({ proposals: [0, 1], enough: 1, faults: { crashes: 1, restarts: 1 } }), "integrity")
      }
    ]
  },
  {
    kind: "Result",
    number: "FLP",
    statement:
      "in an asynchronous system with one crash, no deterministic protocol has agreement, validity and termination",
    witnesses: [
      {
        claim: "safety of two Paxos proposers that outbid each other",
        bounds: contended,
        predicted: "Holds",
        run: () => actions(outbidding(two), ["agreement", "validity"])
      },
      {
        claim: "the initial state is bivalent: either value may be decided",
        bounds: contended,
        predicted: "Holds",
        run: () => actions(outbidding(two), ["x may be decided", "y may be decided"])
      },
      {
        claim: "termination of two proposers that outbid each other: every message arrives, and no node decides",
        bounds: contended,
        predicted: "Violated",
        run: () => actions(outbidding(two), "termination")
      },
      {
        claim: "termination of one proposer",
        bounds: contended,
        predicted: "Holds",
        without: "the second proposer: the initial state is univalent",
        run: () => actions(outbidding({ n1: "x" }), "termination")
      },
      {
        claim: "safety of the exchange that waits for all",
        bounds: "3 nodes, 1 crash",
        predicted: "Holds",
        run: shows({ enough: 3, faults: { crashes: 1 } }, safety)
      },
      {
        claim: "termination of the exchange that waits for all: one crash blocks it",
        bounds: "3 nodes, 1 crash",
        predicted: "Violated",
        run: breaks({ enough: 3, faults: { crashes: 1 } }, "termination", safety)
      },
      {
        claim: "termination of the exchange that waits for all",
        bounds: "3 nodes",
        predicted: "Holds",
        without: "the crash",
        run: shows({ enough: 3 }, ["termination"])
      },
      {
        claim: "termination of the exchange that waits for all but one",
        bounds: "3 nodes, 1 crash",
        predicted: "Holds",
        without: "agreement",
        run: shows({ enough: 2, faults: { crashes: 1 } }, ["termination"])
      },
      {
        claim: "agreement of the exchange that waits for all but one",
        bounds: "3 nodes, 1 crash",
        predicted: "Violated",
        run: breaks({ enough: 2, faults: { crashes: 1 } }, "agreement", ["validity", "integrity", "termination"])
      },
      {
        claim: "agreement, validity, integrity and termination of FloodSet",
        bounds: "3 nodes, 1 crash, 2 rounds",
        predicted: "Holds",
        without: "asynchrony: time is synchronous",
        run: () => system(rounds(1, 2), all)
      }
    ]
  },
  {
    kind: "Result",
    number: "DLS",
    statement: "partial synchrony: safety always, termination after GST",
    witnesses: [
      {
        claim: "termination if GST may never come, because of an adversary without limits",
        bounds: `${contended}; from GST on only one outbids`,
        predicted: "Violated",
        without: "GST",
        run: () => actions(outbidding(two, "possible"), "termination")
      },
      {
        claim: "safety before and after GST, and termination if GST comes at any time",
        bounds: `${contended}; from GST on only one outbids`,
        predicted: "Holds",
        run: () => actions(outbidding(two, "sure"), ["agreement", "validity", "termination"])
      },
      {
        claim:
          "Raft answers every client within 4 election timeouts of 300 ms after GST (231 delta), and violates no invariant",
        bounds: `${simulated}; before GST messages are lost, repeated, reordered, partitions come and nodes crash`,
        predicted: "Measured",
        run: () => {
          const { leaderMillis, longestMillis, medianMillis, table, violations } = afterStability()
          return measured(
            violations === 0 && longestMillis <= 1_200,
            `a leader at most ${leaderMillis} ms after GST, every client answered after ${medianMillis} ms (median) and ${longestMillis} ms (longest)`,
            table
          )
        }
      },
      {
        claim: "Raft answers no client, and violates no invariant",
        bounds: `${simulated}; before GST every message is lost`,
        predicted: "Measured",
        without: "GST: only answers before it count",
        run: () => {
          const { answered, table, violations } = beforeStability()
          return measured(violations === 0 && answered === 0, `${answered} operations answered before GST`, table)
        }
      }
    ]
  }
]
