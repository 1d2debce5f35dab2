/**
 * Witnesses of 5.3.1: Raft, from the file that runs in production.
 *
 * @since 0.1.0
 */
import * as Catalog from "../Catalog.js"
import type { Outcome, Row } from "./Witness.js"
import { system } from "./Witness.js"

const figure8 = "R1-old-term-commit"

/**
 * Checks every invariant of the catalogue's model, within the limits in which the planted bug shows, with or without
 * the bug.
 */
const raft = (isPlanted: boolean): Outcome => {
  const entry = Catalog.find("raft")
  const parameters = entry?.bounds?.[figure8]
  if (entry === undefined || parameters === undefined) throw new RangeError(`the catalogue has no raft with ${figure8}`)
  return Catalog.build(
    entry,
    { parameters, mutant: isPlanted ? figure8 : undefined },
    {
      actions: ({ name }): Outcome => {
        throw new RangeError(`${name} is not a system of nodes`)
      },
      system: (model) => system(model, model.properties.map(({ name }) => name), { exhaustive: !isPlanted })
    }
  )
}

const bounds = "3 nodes, one election from the disks of figure 8 (terms 2, none, 3), delayed writes, unordered messages"

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def/Alg",
    number: "5.3.1",
    statement: "Raft: leader election and log replication",
    witnesses: [
      {
        claim: "every invariant of Raft is true in every state",
        bounds,
        predicted: "Holds",
        run: () => raft(false)
      },
      {
        claim: "every invariant of Raft is true in every state",
        bounds,
        predicted: "Violated",
        without: "the rule that a leader commits only entries of its own term by counting (figure 8 of the paper)",
        run: () => raft(true)
      }
    ]
  }
]
