// Measures the branch coverage of the services, the node, the actors and the server under the swarm alone.
// usage: node scripts/swarm-coverage.mjs [--seeds 1..1000] [--gaps 20]
// --gaps  the number of files with the most missed branches to list. build/swarm-coverage.json has all, with their lines.
import { convert } from "ast-v8-to-istanbul"
import { build } from "esbuild"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { Session } from "node:inspector/promises"
import { join, relative } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { parseArgs } from "node:util"
import { parseAst } from "rollup/parseAst"
import { root } from "./package/manifest.mjs"

const { values } = parseArgs({
  options: { seeds: { type: "string", default: "1..1000" }, gaps: { type: "string", default: "20" } }
})
const [from, to = from] = values.seeds.split("..").map(Number)
if (!(from >= 1 && to >= from)) throw new RangeError(`--seeds expects a range such as 1..1000, got ${values.seeds}`)

const measured = /^src\/(services|node|actor|server)\//

/** The code that only talks to a real system: a database, files, threads, TLS or the command line. */
const adapters = [
  /(Postgres|Etcd)\w+\.js$|\/(postgres|etcd)\//,
  /\/lmdb\/(file|check)\.js$|\/key-value\/internal\/(\w*[iI]nspection|identityFile)\.js$/,
  /\/sort\/(scratchFile|replaceFile)\.js$/,
  /^src\/server\/(config|security\/secrets)\.js$/
]

// Each module stays a file, so that one which the swarm never loads counts as missed.
const outdir = join(root, "build", `swarm-coverage-${process.pid}`)
const { metafile } = await build({
  entryPoints: ["src/**/*.ts", "test/swarm/**/*.ts"],
  outbase: root,
  outdir,
  format: "esm",
  target: "node26",
  sourcemap: "external",
  metafile: true,
  absWorkingDir: root,
  tsconfig: join(root, "config/tsconfig.base.json")
})

/** Runs the seeds, and returns the counts of V8 by the URL of each module. */
const run = async () => {
  const session = new Session()
  session.connect()
  await session.post("Profiler.enable")
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true })
  const { runPromise } = await import("effect/Effect")
  const { runRange } = await import(pathToFileURL(join(outdir, "test/swarm/run.js")).href)
  for (let seed = from; seed <= to; seed++) {
    const [{ violations: [first] }] = await runPromise(runRange({ from: seed, to: seed }))
    if (first === undefined) continue
    console.log(`seed ${seed} fails: ${first.property}: ${first.detail.slice(0, 300)}`)
    process.exitCode = 1
  }
  const { result } = await session.post("Profiler.takePreciseCoverage")
  session.disconnect()
  return new Map(result.map(({ functions, url }) => [url, functions]))
}

/** Returns the number of branches of a module, and the lines of those that were not taken. */
const branchesOf = async (path, counts) => {
  const [code, url] = [readFileSync(path, "utf8"), pathToFileURL(path).href]
  const sourceMap = JSON.parse(readFileSync(`${path}.map`, "utf8"))
  const coverage = { url, functions: counts.get(url) ?? [] }
  const [{ b = {}, branchMap = {} } = {}] = Object.values(
    await convert({ ast: parseAst(code), code, coverage, sourceMap, wrapperLength: 0 })
  )
  const all = Object.entries(b).flatMap(([id, arms]) =>
    arms.map((count, arm) => ({ count, line: branchMap[id].locations[arm].start.line ?? branchMap[id].loc.start.line }))
  )
  return { branches: all.length, missed: all.filter(({ count }) => count <= 0).map(({ line }) => line) }
}

const files = []
try {
  const counts = await run()
  for (const path of Object.keys(metafile.outputs).map((output) => join(root, output))) {
    const name = relative(outdir, path).replaceAll("\\", "/")
    if (!name.endsWith(".js") || !measured.test(name) || adapters.some((adapter) => adapter.test(name))) continue
    files.push({ file: name.replace(/js$/, "ts"), ...await branchesOf(path, counts) })
  }
} finally {
  rmSync(outdir, { recursive: true })
}

const print = (name, some) => {
  const all = some.reduce((sum, { branches }) => sum + branches, 0)
  const taken = all - some.reduce((sum, { missed }) => sum + missed.length, 0)
  console.log(`${(100 * taken / all).toFixed(1).padStart(5)} %  ${`${taken} of ${all}`.padStart(14)}  ${name}`)
}

files.sort((a, b) => b.missed.length - a.missed.length)
writeFileSync(join(root, "build", "swarm-coverage.json"), JSON.stringify(files))
for (const one of files.slice(0, Number(values.gaps))) print(one.file, [one])
console.log()
for (const folder of ["durable", "services", "node", "actor", "server"]) {
  print(folder, files.filter(({ file }) => file.startsWith(`src/${folder}/`)))
}
print(`all, after the seeds ${from} to ${to}`, files)
