/** Every planted bug is found where docs/internals/mutants.md says. */
import { describe, expect, it } from "@effect/vitest"
import fs from "node:fs"
import process from "node:process"
import { find } from "./finding.js"
import { nameOf, retrace, traces, write } from "./retracing.js"
import type { Row } from "./table.js"
import { boundsOf, cells, intro, long, page, planted, retraced, rowLine } from "./table.js"

const file = new URL("../../../docs/internals/mutants.md", import.meta.url)
const isWriting = process.env["SYNOD_WRITE"] !== undefined

const written = fs.existsSync(file) ? fs.readFileSync(file, "utf8") : ""

const rowOf = ({ entry, mutant }: typeof planted[number]): Row => {
  const before = process.cpuUsage()
  const found = find(entry, mutant)
  const { system, user } = process.cpuUsage(before)
  return {
    model: entry.name,
    mutant,
    bug: entry.mutants[mutant]!,
    bounds: boundsOf(entry, mutant),
    found,
    millis: (user + system) / 1000
  }
}

/** The row of the page that is about a mutant of a model. */
const lineOf = (model: string, mutant: string): string | undefined =>
  written.split(`## ${model}\n`)[1]?.split("\n## ")[0]?.split("\n").find((line) => line.startsWith(`| \`${mutant}\` |`))

describe("planted bugs of the catalogue", () => {
  if (isWriting) {
    it("are written to the page", { timeout: 600_000 }, () => {
      const events = { ...traces }
      const rows = planted.map((of) => {
        const model = of.entry.name
        const known = long.has(of.mutant) ? lineOf(model, of.mutant) : undefined
        if (known !== undefined) return { model, line: known }
        const row = rowOf(of)
        expect(row.found.violates.length).toBeGreaterThan(0)
        if (retraced.has(of.mutant)) events[nameOf(of.entry, of.mutant)] = row.found.events
        return { model, line: rowLine(row) }
      })
      write(events)
      fs.writeFileSync(file, page(rows))
    })
    return
  }

  for (const of of planted) {
    const { entry, mutant } = of
    it(`${entry.name} with ${mutant} is found as the page says`, () => {
      const line = lineOf(entry.name, mutant)
      expect(line).toContain(entry.mutants[mutant])
      expect(line).toContain(boundsOf(entry, mutant))
      if (retraced.has(mutant)) {
        const events = traces[nameOf(entry, mutant)] ?? []
        const [violates, steps] = line!.split(" | ").slice(3)
        return expect([retrace(entry, mutant, events).join(", "), String(events.length)]).toEqual([violates, steps])
      }
      const row = rowOf(of)
      expect(row.found.violates.length).toBeGreaterThan(0)
      expect(row.found.steps).toBeGreaterThan(0)
      expect(line?.split(" | ").slice(0, 6)).toEqual(["| " + cells(row)[0], ...cells(row).slice(1)])
    })
  }

  it("the page has exactly one row for each", () => {
    const rows = written.split("\n").filter((line) => line.startsWith("| `"))
    expect(rows.length).toBe(planted.length)
    expect(written.startsWith(intro)).toBe(true)
  })
})
