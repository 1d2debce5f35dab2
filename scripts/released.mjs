// Checks that the package is compatible with the released versions in test/released: every module, name, command and
// option still exists, all data open without loss, each tape replays, and every program type-checks and prints the same as before.
// usage: node scripts/released.mjs [modules] [commands] [data] [tapes] [types] [programs]
//        node scripts/released.mjs --except PART...
import { transformSync } from "esbuild"
import { deepStrictEqual, ok } from "node:assert"
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import process from "node:process"
import { linked } from "./effect4/verify/applications.mjs"
import { runParts } from "./effect4/verify/parts.mjs"
import { node, start, stopAll } from "./effect4/verify/processes.mjs"
import { root } from "./package/manifest.mjs"
import { fixtures, listed } from "./released/fixtures.mjs"
import { distOf, namesOf, optionsOf } from "./released/names.mjs"
import { openData } from "./released/openData.mjs"

const temporary = mkdtempSync(join(tmpdir(), "synod-released-"))
process.on("exit", () => {
  stopAll()
  rmSync(temporary, { recursive: true, force: true, maxRetries: 3 })
})
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130))

const application = linked(join(temporary, "application"))

/** Returns the words of a list that `read` no longer finds. */
const missingIn = async (file, read) => {
  const released = listed(file)
  const found = await read(application, released.map(([key]) => key))
  return released.flatMap(([key, words]) =>
    words.filter((word) => !found.get(key).includes(word)).map((word) => `${key} ${word}`)
  )
}

const modules = async () => {
  // some programs import the files of dist instead of the modules of the package
  const files = listed("modules.txt").map(([module]) => `${module}.js`)
  const missing = [
    ...files.filter((file) => !existsSync(join(distOf(application), file))).map((file) => `dist/${file}`),
    ...await missingIn("modules.txt", namesOf)
  ]
  ok(missing.length === 0, `missing: ${missing.join(", ")}`)
}

const commands = async () => {
  const missing = await missingIn("commands.txt", optionsOf)
  ok(missing.length === 0, `missing: ${missing.join(", ")}`)
}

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

const compilerOptions = {
  target: "ES2022",
  module: "NodeNext",
  strict: true,
  exactOptionalPropertyTypes: true,
  noEmit: true,
  skipLibCheck: true,
  lib: ["ES2023"],
  types: ["node"]
}

const files = readdirSync(fixtures, { recursive: true }).filter((file) => basename(dirname(file)) === "programs")
for (const file of files) cpSync(join(fixtures, file), join(application, file))

const types = async () => {
  writeFileSync(join(application, "tsconfig.json"), JSON.stringify({ compilerOptions, files }))
  await node([join(root, "node_modules", "@typescript", "native", "bin", "tsc"), "-p", "tsconfig.json"], application)
  return `${files.length} programs`
}

/** A program that prints which seed fails needs the step of the changelog for 0.8.0: it asks for the released strategy. */
const upgraded = (text) =>
  text.includes("fails under seed") ? text.replaceAll(/Deterministic\.\w+\(\w+, \{/g, "$& strategy: \"random\",") : text

const programs = async () => {
  // programs that differ only in comments and types run once
  const outputs = new Map()
  for (const file of files) {
    const text = readFileSync(join(application, file), "utf8")
    const { code } = transformSync(upgraded(text), { loader: "ts", target: "node20", minifyWhitespace: true })
    writeFileSync(join(application, `${file}.mjs`), code)
    if (!outputs.has(code)) outputs.set(code, await node([`${file}.mjs`], application, 180_000))
    const promised = /\/\* prints\n(.*)\*\/\n$/s.exec(text)?.[1]
    deepStrictEqual({ [file]: outputs.get(code) }, { [file]: promised })
  }
  return `${files.length} programs, of which ${outputs.size} differ`
}

const parts = { modules, commands, data, tapes, types, programs }
const words = process.argv.slice(2)
await runParts(parts, words[0] === "--except" ? Object.keys(parts).filter((name) => !words.includes(name)) : words)
