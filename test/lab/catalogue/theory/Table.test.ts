/** The catalogue has each statement of the theory once. */
import { describe, expect, it } from "@effect/vitest"
import { rows, waiting } from "synod/lab/catalogue/theory/index"
import { labelOf } from "synod/lab/catalogue/theory/Witness"

/** The statements that the catalogue must have. */
const wanted = [
  "Def 1.1.1",
  "Def 1.1.2",
  "Def 1.2.1",
  "Ax 1.2.1",
  "Def 2.1.1",
  "Def/Thm 2.2.1",
  "Def/Thm 2.3.1",
  "Def 2.4.1",
  "Alg 2.4.1",
  "Def 3.1.1",
  "Def 3.1.2",
  "Def 3.1.3",
  "Thm 3.2.1",
  "Pf 3.2.1",
  "Def 3.3.1",
  "Alg 3.3.1",
  "Def 4.1.1",
  "Def 4.1.2",
  "Def 4.2.1",
  "Alg 4.2.1",
  "Def 4.3.1",
  "Thm 4.3.1",
  "Pf 4.3.1",
  "Alg 4.3.1",
  "Def 5.1.1",
  "Def 5.1.2",
  "FLP",
  "DLS",
  "Def/Alg 5.2.1",
  "Def/Alg 5.3.1",
  "Def 6.1.1",
  "Def/Alg 6.2.1",
  "Def/Alg 6.3.1",
  "Def 7.1.1",
  "Def/Alg 7.2.1",
  "Def/Alg 7.3.1",
  "Def 8.1.1",
  "Alg 8.2.1",
  "Alg 8.3.1"
]

describe("the list of statements", () => {
  it("has no repeated row, and every statement has a witness", () => {
    expect(waiting).toEqual([])
    const labels = [...rows, ...waiting].map(labelOf)
    expect(labels.filter((label, i) => labels.indexOf(label) !== i)).toEqual([])
  })

  it("has every required statement, and no unknown one", () => {
    const known = new Set([...rows, ...waiting].map(labelOf))
    expect(wanted.filter((label) => !known.has(label))).toEqual([])
    const others = new Set([...wanted, "Two Generals", "ABD", "Paxos Commit", "Skeen", "Clocks"])
    expect([...known].filter((label) => !others.has(label))).toEqual([])
  })
})
