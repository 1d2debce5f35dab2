/**
 * Witnesses of the definition of a distributed system, and what no node in it can know.
 *
 * @since 0.1.0
 */
import * as NetworkModel from "../../model/NetworkModel.js"
import { asynchronous, synchronous } from "../../model/TimeModel.js"
import { cut } from "../checked/Snapshot.js"
import { reads } from "./Bank.js"
import { exchange } from "./Exchange.js"
import { fourThings, outputs } from "./Outputs.js"
import { inEitherOrder, lease, parted, speech } from "./Properties.js"
import type { Row } from "./Witness.js"
import { system } from "./Witness.js"

const bounds = "3 nodes, 3 payments, begun at any moment; every interleaving"

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "1.1.1",
    statement: "DS = (N, C, P, F)",
    witnesses: [
      {
        claim:
          "the four parts determine the behaviour: the engine of the checker and the plain transitions visit the same states",
        bounds: "3 nodes exchange values",
        predicted: "Holds",
        run: () => fourThings(false)
      },
      {
        claim: "the states are the same with another N, C, P or F",
        bounds: "3 nodes exchange values; each of the four changed alone",
        predicted: "Violated",
        without: "one of the four parts",
        run: () => fourThings(true)
      }
    ]
  },
  {
    kind: "Def",
    number: "1.1.2",
    statement: "DC: I x DS -> O: a function for a fixed schedule, and otherwise a relation",
    witnesses: [
      {
        claim: "each seed has one output and one trace, and the output is one of those that the checker finds",
        bounds: "3 nodes exchange values; 100 seeds, each twice",
        predicted: "Holds",
        run: () => outputs(true)
      },
      {
        claim: "all seeds have the same output",
        bounds: "3 nodes exchange values; 100 seeds",
        predicted: "Violated",
        without: "a fixed schedule",
        run: () => outputs(false)
      }
    ]
  },
  {
    kind: "Def",
    number: "1.2.1",
    statement: "concurrency, asynchrony, partial failure, partition, unsynchronised clocks",
    witnesses: [
      {
        claim: "concurrency: no node can determine the order of two events at different nodes",
        bounds: "3 nodes",
        predicted: "Holds",
        run: () => inEitherOrder("two nodes")
      },
      {
        claim: "no node can determine the order of two events",
        bounds: "3 nodes",
        predicted: "Violated",
        without: "different nodes: both events are at the same one",
        run: () => inEitherOrder("one node")
      },
      {
        claim: "asynchrony: messages arrive in the order in which they were sent",
        bounds: "2 nodes, 2 messages",
        predicted: "Violated",
        run: () => system(speech(NetworkModel.unordered()), "in order")
      },
      {
        claim: "messages arrive in the order in which they were sent",
        bounds: "2 nodes, 2 messages",
        predicted: "Holds",
        without: "reordering: channels are ordered",
        run: () => system(speech(NetworkModel.ordered()), "in order")
      },
      {
        claim: "partial failure: if one node crashes, the others continue",
        bounds: "3 nodes, 1 crash; each waits for one other",
        predicted: "Holds",
        run: () => system(exchange({ proposals: [0, 1, 1], enough: 2, faults: { crashes: 1 } }), "termination")
      },
      {
        claim: "if one node crashes, the others continue",
        bounds: "3 nodes, 1 crash; each waits for both others",
        predicted: "Violated",
        without: "independence from the crashed node",
        run: () => system(exchange({ proposals: [0, 1, 1], enough: 3, faults: { crashes: 1 } }), "termination")
      },
      {
        claim: "partition: nodes that wait for all others continue",
        bounds: "3 nodes, a cut link",
        predicted: "Violated",
        run: () => system(parted(true), "termination")
      },
      {
        claim: "nodes that wait for all others continue",
        bounds: "3 nodes",
        predicted: "Holds",
        without: "the partition",
        run: () => system(parted(false), "termination")
      },
      {
        claim: "clocks: a lease of three ticks has ended after four ticks of another clock",
        bounds: "2 nodes, asynchronous",
        predicted: "Violated",
        run: () => system(lease(asynchronous), "exclusion")
      },
      {
        claim: "a lease of three ticks has ended after four ticks of another clock",
        bounds: "2 nodes, synchronous",
        predicted: "Holds",
        without: "drift",
        run: () => system(lease(synchronous), "exclusion")
      }
    ]
  },
  {
    kind: "Ax",
    number: "1.2.1",
    statement: "no node knows the global state",
    witnesses: [
      {
        claim: "reading all nodes, one after the other, finds the correct sum of money",
        bounds: `${bounds}, ordered channels`,
        predicted: "Violated",
        run: () => system(reads(NetworkModel.ordered(), false), "money is conserved")
      },
      {
        claim: "reading all nodes, one after the other, always ends with the correct sum of money",
        bounds: "3 nodes",
        predicted: "Holds",
        without: "concurrent payments",
        run: () => system(reads(NetworkModel.ordered(), true), ["money is conserved", "a total is known"])
      },
      {
        claim: "a snapshot of Chandy and Lamport is completed, and finds the correct sum of money",
        bounds: `${bounds}, ordered channels`,
        predicted: "Holds",
        run: () => system(cut(NetworkModel.ordered()), ["money is conserved", "a total is known"])
      },
      {
        claim: "a snapshot of Chandy and Lamport finds the correct sum of money",
        bounds,
        predicted: "Violated",
        without: "ordered channels",
        run: () => system(cut(NetworkModel.unordered()), "money is conserved", { exhaustive: false })
      }
    ]
  }
]
