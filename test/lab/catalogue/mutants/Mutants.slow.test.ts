/** The checker finds every planted bug as findings.json records. `SYNOD_WRITE=1` records the findings again. */
import { describe, expect, it } from "@effect/vitest"
import fs from "node:fs"
import process from "node:process"
import * as Catalog from "../../../models/Catalog.js"
import { isSoak } from "../../../scale.js"
import type { Finding } from "./finding.js"
import { find } from "./finding.js"
import { nameOf, retrace, traces, write } from "./retracing.js"

const recordOf = ({ loop, states, steps, violates }: Finding) => ({
  violates: violates.join(", "),
  steps,
  loop,
  states
})

const file = new URL("findings.json", import.meta.url)
const recorded: { readonly [name: string]: ReturnType<typeof recordOf> } = JSON.parse(fs.readFileSync(file, "utf8"))

const planted = Catalog.entries.flatMap((entry) =>
  Object.keys(entry.mutants).map((mutant) => ({ entry, mutant, name: nameOf(entry, mutant) }))
)

/** These searches take a minute, so they are recorded only if they have no record. */
const long: ReadonlySet<string> = new Set(["R11-reused-position"])

/** Even a soak only follows the known traces of these, because the searches take several seconds. */
const retraced: ReadonlySet<string> = new Set([
  ...long,
  "R10-unconfirmed-read",
  "P17-unconfirmed-read",
  "B5-claims-believed",
  "L1-unconfirmed-read",
  "earlier-epoch",
  "enters-while-giving-up",
  "tells-the-uncommitted",
  "token-of-the-release",
  "waiter-cannot-leave"
])

/** Outside a soak, the test follows the known trace of a bug whose search visits this many states. */
const manyStates = 500

describe("planted bugs of the catalogue", () => {
  if (process.env["SYNOD_WRITE"] !== undefined) {
    it("are recorded", { timeout: 600_000 }, () => {
      const events = { ...traces }
      const lines = planted.map(({ entry, mutant, name }) => {
        if (long.has(mutant) && name in recorded) return `  "${name}": ${JSON.stringify(recorded[name])}`
        const found = find(entry, mutant)
        expect(found.violates.length).toBeGreaterThan(0)
        const isRetraceable = () => retrace(entry, mutant, found.events).join() === found.violates.join()
        if (retraced.has(mutant) || (found.states >= manyStates && isRetraceable())) events[name] = found.events
        else delete events[name]
        return `  "${name}": ${JSON.stringify(recordOf(found))}`
      })
      write(events)
      fs.writeFileSync(file, `{\n${lines.toSorted().join(",\n")}\n}\n`)
    })
    return
  }

  for (const { entry, mutant, name } of planted) {
    it(`${entry.name} with ${mutant} is found as recorded`, () => {
      if (retraced.has(mutant) || (!isSoak && name in traces)) {
        const events = traces[name] ?? []
        const violates = retrace(entry, mutant, events).join(", ")
        return expect(recorded[name]).toMatchObject({ violates, steps: events.length })
      }
      const found = find(entry, mutant)
      expect(found.violates.length).toBeGreaterThan(0)
      expect(found.steps).toBeGreaterThan(0)
      expect(recordOf(found)).toEqual(recorded[name])
    })
  }

  it("have exactly one record each", () => {
    expect(Object.keys(recorded).toSorted()).toEqual(planted.map(({ name }) => name).toSorted())
  })
})
