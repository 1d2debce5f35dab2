/** The sections of docs/testing/theory.md are generated from the rows of the catalogue. */
import { describe, expect, it } from "@effect/vitest"
import { existsSync, readFileSync } from "node:fs"
import { rows, waiting } from "synod/catalogue/theory/index"
import { labelOf } from "synod/catalogue/theory/Witness"

const page = new URL("../../../docs/testing/theory.md", import.meta.url)
const reference = new URL("../../../../shared/reference/theory.md", import.meta.url)
const mark = "<!-- sections -->\n"

const lists = {
  Holds: "Always true",
  Violated: "Can be false",
  Measured: "True of seeded runs",
  Incomplete: "Not decided"
}

const escaped = (text: string): string => text.replace(/[*_[\]]|<(?=\w)/g, "\\$&")

const section = (row: (typeof rows)[number]): string => {
  const claims = Object.entries(lists).flatMap(([verdict, title]) => {
    const items = row.witnesses.filter(({ predicted }) => predicted === verdict)
      .map(({ claim, without }) =>
        `- ${escaped(claim)}${without === undefined ? "" : `, *without ${escaped(without)}*`}\n`
      )
    return items.length === 0 ? [] : [`${title}:\n\n${items.join("")}`]
  })
  const number = row.number.includes(" ") ? `"${row.number}"` : row.number
  return [`\n### ${labelOf(row)}\n`, `**${escaped(row.statement)}.** Run \`synod theory ${number}\`.\n`, ...claims]
    .join("\n")
}

describe("the list of statements in docs/testing/theory.md", () => {
  it("is generated from the rows (`vitest -u` writes it)", async () => {
    const text = readFileSync(page, "utf8")
    const prose = text.slice(0, text.indexOf(mark) + mark.length)
    expect(prose).toContain("## The statements")
    await expect(`${prose}${rows.map(section).join("")}`).toMatchFileSnapshot(page.pathname)
  })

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
