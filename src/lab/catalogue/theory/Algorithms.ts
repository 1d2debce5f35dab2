/**
 * Witnesses of 6.1.1: a distributed algorithm is a relation between inputs and outputs that holds in every order of
 * messages.
 *
 * @since 0.2.0
 */
import { bugs } from "../checked/BreadthFirstSearchBugs.js"
import type { Options } from "../checked/Sort.js"
import { sort } from "../checked/Sort.js"
import { partitioned, right } from "./Search.js"
import { isAnswered, isSorted, noFailure } from "./Sorting.js"
import type { Row } from "./Witness.js"
import { system } from "./Witness.js"

const calm: Options = { nodes: 3, keys: 4, algorithm: "sample", crashes: 0, restarts: 0, duplicates: 0, looks: 0 }

const sorting = "3 nodes, 4 values; every order of messages"
const searching = "3 nodes, 5 vertices; every order of messages"

/**
 * @since 0.2.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "6.1.1",
    statement: "DA: I x DS -> O: each algorithm relates its inputs to its outputs, whatever the schedule",
    witnesses: [
      {
        claim: "sample sort returns the input in ascending order",
        bounds: sorting,
        predicted: "Holds",
        run: () => system(sort(calm), [isSorted, noFailure, isAnswered])
      },
      {
        claim: "sample sort returns the input in ascending order",
        bounds: sorting,
        predicted: "Violated",
        without: "a single partition for a value that equals a splitter",
        run: () => system(sort({ ...calm, mutant: "equal-keys" }), [isSorted, noFailure], { exhaustive: false })
      },
      {
        claim: "merge sort returns the input in ascending order",
        bounds: sorting,
        predicted: "Holds",
        run: () => system(sort({ ...calm, algorithm: "merge" }), [isSorted, noFailure, isAnswered])
      },
      {
        claim: "merge sort returns the input in ascending order",
        bounds: sorting,
        predicted: "Violated",
        without: "waiting for all messages of a part: the last one counts as the end, although others are in flight",
        run: () =>
          system(sort({ ...calm, algorithm: "merge", mutant: "early-end" }), [isSorted, noFailure], {
            exhaustive: false
          })
      },
      {
        claim: "breadth-first search returns the same distances and parents as a single machine",
        bounds: searching,
        predicted: "Holds",
        run: () => system(partitioned(), [right, "the client can be answered"])
      },
      {
        claim: "breadth-first search returns the same distances and parents as a single machine",
        bounds: searching,
        predicted: "Violated",
        without: "counting the hop from the sender to the receiver",
        run: () => system(partitioned(bugs["distance-of-sender"]), right, { exhaustive: false })
      }
    ]
  }
]
