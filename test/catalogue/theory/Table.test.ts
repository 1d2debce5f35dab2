/** The catalogue has each statement of the theory once. */
import { describe, expect, it } from "@effect/vitest"
import { existsSync, readFileSync } from "node:fs"
import { rows, waiting } from "synod/catalogue/theory/index"
import { labelOf } from "synod/catalogue/theory/Witness"

const reference = new URL("../../../../shared/reference/theory.md", import.meta.url)

describe("the list of statements", () => {
  it("has no repeated row, and every statement has a witness", () => {
    expect(waiting).toEqual([])
    const labels = [...rows, ...waiting].map(labelOf)
    expect(labels.filter((label, i) => labels.indexOf(label) !== i)).toEqual([])
  })

  it.skipIf(!existsSync(reference))("has every row of the reference (skipped where the reference is absent)", () => {
    const table = readFileSync(reference, "utf8").split("## 1. Table")[1]!.split("\n## 2.")[0]!
    const wanted = table.split("\n").filter((line) => line.startsWith("| ")).map((line) =>
      line.split(" | ")[0]!.slice(2)
    )
      .filter((label) => label !== "number" && label !== "Summary") // the summary is the report: `synod theory all`
    expect(wanted.length).toBe(39)
    const known = new Set([...rows, ...waiting].map(labelOf))
    expect(wanted.filter((label) => !known.has(label))).toEqual([])
    const others = new Set([...wanted, "Two Generals", "ABD", "Paxos Commit", "Skeen", "Clocks"])
    expect([...known].filter((label) => !others.has(label))).toEqual([])
  })
})
