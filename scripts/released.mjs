// Checks that the package is compatible with the releases in test/released: all data open without loss, each tape
// replays, and the code of the released manual compiles and runs.
// usage: node scripts/released.mjs [data] [tapes] [types] [programs]
//        node scripts/released.mjs --except PART...
import { deepStrictEqual, ok } from "node:assert"
import { cpSync, readdirSync, readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import process from "node:process"
import { fixtures } from "./released/fixtures.mjs"
import { compileManual, runManual } from "./released/manual.mjs"
import { openData } from "./released/openData.mjs"
import { distOf, linked, temporaryFolder } from "./support/applications.mjs"
import { runParts } from "./support/parts.mjs"
import { start } from "./support/processes.mjs"

const application = linked(join(temporaryFolder("released"), "application"))

const data = () => openData(application, ["schemas", "machines", "cluster", "actors", "nodes", "services", "server"])

/** The tape `MODEL-SEED-TRACE.json` is a failed run of the model `MODEL.ts` beside it. */
const tapes = async () => {
  const all = readdirSync(fixtures, { recursive: true }).filter((file) => basename(dirname(file)) === "tapes")
  for (const file of all) cpSync(join(fixtures, file), join(application, file))

  const main = join(distOf(application), "cli", "main.js")
  const recorded = all.filter((file) => file.endsWith(".json"))
  for (const tape of recorded) {
    const { outcome, scenario } = JSON.parse(readFileSync(join(application, tape), "utf8"))
    const model = join(application, dirname(tape), `${scenario}.ts`)
    const replay = start(process.execPath, [main, "replay", tape, "--model", model, "--json"], application)
    ok(await replay.ended === 1, `${tape} no longer replays its violation:\n${replay.output}`)
    const { events, traceHash, violations } = JSON.parse(replay.stdout)
    deepStrictEqual({ [tape]: { events, traceHash, violations } }, { [tape]: outcome })
  }
  return `${recorded.length} tapes`
}

const types = () => compileManual(application, ["plain"])

const programs = async () => {
  await compileManual(application, ["strictest"])
  return runManual(application)
}

const parts = { data, tapes, types, programs }
const words = process.argv.slice(2)
await runParts(parts, words[0] === "--except" ? Object.keys(parts).filter((name) => !words.includes(name)) : words)
