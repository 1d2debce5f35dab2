// Shows that the swarm finds faults. It takes fixes out of a bundle of the source, one at a time, and looks for a seed
// that fails without the fix and passes with it. The exit status is 1 if a bug is not found.
// usage: node scripts/planted-bugs.mjs [--seeds 1000] [--cpu 60] [--gate | --renew] [NAME...]
// --seeds  the last seed. Seeds that do not draw what a bug needs are skipped.
// --cpu    the seconds of processor time after which the search for one bug ends
// --gate   plants the bugs of planted-bugs/seeds.json, and tries their saved seeds first
// --renew  searches these bugs again, or the named ones, and saves their seeds
import { build } from "esbuild"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join, relative } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { parseArgs } from "node:util"
import { root } from "./package/manifest.mjs"
import { bugs, planted } from "./planted-bugs/bugs.mjs"

const { positionals, values } = parseArgs({
  options: {
    seeds: { type: "string", default: "1000" },
    cpu: { type: "string", default: "60" },
    gate: { type: "boolean" },
    renew: { type: "boolean" }
  },
  allowPositionals: true
})
const unknown = positionals.filter((name) => !bugs.some((bug) => bug.name === name))
if (unknown.length > 0) {
  throw new RangeError(`no bug ${unknown[0]}; the bugs: ${bugs.map(({ name }) => name).join(", ")}`)
}

const savedFile = join(root, "scripts", "planted-bugs", "seeds.json")
const saved = JSON.parse(readFileSync(savedFile, "utf8"))

const plant = {
  name: "plant",
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const own = bugs.filter(({ file }) => file === relative(root, path).replaceAll("\\", "/"))
      return { loader: "ts", contents: own.reduce(planted, readFileSync(path, "utf8")) }
    })
}

globalThis.identity = (value) => value

const outfile = join(root, "build", `planted-bugs-${process.pid}.mjs`)
mkdirSync(join(root, "build"), { recursive: true })
await build({
  stdin: {
    contents: `export * from "./src/swarm/run.js"\nexport { runPromise } from "effect/Effect"`,
    resolveDir: root
  },
  outfile,
  bundle: true,
  platform: "node",
  format: "esm",
  packages: "external",
  tsconfig: join(root, "tsconfig.base.json"),
  plugins: [plant]
})
const { isDrawnBy, runPromise, runRange } = await import(pathToFileURL(outfile).href).finally(() => rmSync(outfile))

const violationOf = async (seed, bug) => {
  globalThis.plantedBug = bug
  const [{ violations }] = await runPromise(runRange({ from: seed, to: seed }))
  return violations[0]
}

const cpuSeconds = () => process.cpuUsage().user / 1e6

/** The saved seed comes first. It only saves time: after a change of the swarm, the search goes on without it. */
const search = async ({ name, needs }) => {
  const all = Array.from({ length: Number(values.seeds) }, (_, i) => i + 1)
  const limit = cpuSeconds() + Number(values.cpu)
  let runs = 0
  for (const seed of values.gate ? new Set([saved[name], ...all]) : all) {
    if (cpuSeconds() > limit) break
    if (!isDrawnBy(seed, needs)) continue
    runs++
    const found = await violationOf(seed, name)
    if (found === undefined) continue
    const other = await violationOf(seed, undefined)
    if (other === undefined) return { seed, text: `seed ${seed}, run ${runs}: ${found.property}: ${found.detail}` }
    console.log(`seed ${seed} fails without a planted bug: ${other.property}: ${other.detail.slice(0, 300)}`)
  }
  return { text: `NOT FOUND in ${runs} runs` }
}

const names = positionals.length > 0 ? positionals : values.gate || values.renew ? Object.keys(saved) : undefined
const chosen = bugs.filter(({ name }) => names?.includes(name) ?? true)
let found = 0
for (const bug of chosen) {
  const { seed, text } = await search(bug)
  console.log(`${bug.name}: ${text.split("\n")[0].slice(0, 130)}`)
  if (seed === undefined) continue
  found++
  if (values.renew) {
    writeFileSync(savedFile, `${JSON.stringify(Object.assign(saved, { [bug.name]: seed }), undefined, 2)}\n`)
  }
}
console.log(`found ${found} of ${chosen.length}, in ${Math.round(cpuSeconds())} s of processor time`)
process.exitCode = found === chosen.length ? 0 : 1
