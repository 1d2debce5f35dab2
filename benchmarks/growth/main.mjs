// Times each feature of the built package at a usual size and at ten times that size.
// It exits with 1 if a row fails, or grows more than twice as fast as its job.
// usage: node benchmarks/growth/main.mjs [TEXT...] [--seed N] [--limit SECONDS] [--json | --markdown], after `npm run build`
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { parseArgs } from "node:util"
import { root } from "../../scripts/package/manifest.mjs"
import { loadPostgres } from "../../scripts/support/postgres.mjs"
import { complaintOf, header, lineOf, markdownOf, titleOf } from "./report.mjs"
import { loadRows, runRows } from "./runner.mjs"

const { positionals: texts, values: options } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: "1" },
    limit: { type: "string", default: "60" },
    json: { type: "boolean" },
    markdown: { type: "boolean" }
  }
})
for (const name of ["seed", "limit"]) {
  if (!/^\d+$/.test(options[name])) throw new Error(`--${name} takes a whole number, and not ${options[name]}`)
}

const features = new URL("rows/", import.meta.url)
const all = await loadRows(readdirSync(features).map((file) => new URL(file, features).href))
const rows = all.filter((row) => texts.length === 0 || texts.some((text) => titleOf(row).includes(text)))
if (rows.length === 0) throw new Error(`no row has the text ${texts.join(" or ")}`)

// the temporary folder may be in memory
mkdirSync(join(root, "build"), { recursive: true })
const folder = mkdtempSync(join(root, "build", "growth-"))
const postgres = rows.some((row) => row.needsPostgres) ? await (await loadPostgres()).start() : undefined
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(2))
process.on("exit", () => {
  postgres?.stop()
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
})

const env = {
  // a setting of the shell could point a node at real data
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("SYNOD_"))),
  GROWTH_SEED: options.seed,
  GROWTH_FOLDER: folder,
  GROWTH_POSTGRES_URL: postgres && `postgres://${postgres.username}@${postgres.host}:${postgres.port}/postgres`,
  GROWTH_POSTGRES_PID: postgres?.pid()
}

const print = options.json || options.markdown ? console.error : console.log
const results = []
print(header)
for await (const result of runRows(rows, { env, limitSeconds: Number(options.limit) })) {
  results.push(result)
  print(lineOf(result))
}

const bad = results.filter(({ verdict }) => verdict !== "ok")
for (const result of bad) print(complaintOf(result))
if (options.json) console.log(JSON.stringify(results, undefined, 2))
if (options.markdown) console.log(markdownOf(results))
process.exitCode = bad.length === 0 ? 0 : 1
