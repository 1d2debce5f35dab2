/**
 * Witnesses of what logical clocks tell about causality.
 *
 * @since 0.1.0
 */
import { lamport, vector } from "../checked/Clocks.js"
import type { Row } from "./Witness.js"
import { system } from "./Witness.js"

const size = { nodes: 3, speakers: 2 }
const bounds = "3 nodes, 2 of them speak to all; every interleaving"

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Result",
    number: "Clocks",
    statement: "causality implies the order of Lamport clocks; for vector clocks the reverse is also true",
    witnesses: [
      {
        claim: "an event that causally follows another one has the later Lamport time",
        bounds,
        predicted: "Holds",
        run: () => system(lamport(size), "what could know is later")
      },
      {
        claim: "an event with the later Lamport time causally follows the other one",
        bounds,
        predicted: "Violated",
        run: () => system(lamport(size), "what is later could know")
      },
      {
        claim: "for vector clocks, both are true",
        bounds,
        predicted: "Holds",
        run: () => system(vector(size), ["what could know is later", "what is later could know"])
      },
      {
        claim: "an event that causally follows another one has the later vector",
        bounds,
        predicted: "Violated",
        without: "the timestamps in messages",
        run: () => system(vector(size, "deaf-clock"), "what could know is later")
      }
    ]
  }
]
