// Shows that the swarm finds faults. It takes fixes out of a bundle of the source, and looks for a seed that fails
// without one fix and passes with it. A bug that names a test is left to that test.
// The exit status is 1 if a bug is not found.
// usage: node scripts/planted-bugs.mjs [--seeds 1..1000] [--strategy mixed|random] [--cpu SECONDS] [--gate | --renew] [NAME...]
// --seeds     the range of seeds. Seeds that do not draw what a bug needs are skipped.
// --strategy  as for `npm run swarm`. The saved seeds are those of mixed, the default.
// --cpu       the seconds of processor time after which the search ends
// --gate      plants the bugs of planted-bugs/seeds.json, and tries their saved seeds first
// --renew     searches these bugs again, or the named ones, and saves their seeds
import { build } from "esbuild"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join, relative } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { parseArgs } from "node:util"
import { root } from "./package/manifest.mjs"
import { bugs, planted } from "./planted-bugs/bugs.mjs"
import { tryTest } from "./planted-bugs/byTest.mjs"

const { positionals, values } = parseArgs({
  options: {
    seeds: { type: "string", default: "1..1000" },
    strategy: { type: "string", default: "mixed" },
    cpu: { type: "string", default: "Infinity" },
    gate: { type: "boolean" },
    renew: { type: "boolean" }
  },
  allowPositionals: true
})
const unknown = positionals.filter((name) => !bugs.some((bug) => bug.name === name))
if (unknown.length > 0) {
  throw new RangeError(`no bug ${unknown[0]}; the bugs: ${bugs.map(({ name }) => name).join(", ")}`)
}

if (!/^\d+\.\.\d+$/.test(values.seeds)) throw new RangeError("--seeds takes a range, such as 1..1000")
if (!["mixed", "random"].includes(values.strategy)) throw new RangeError("--strategy takes mixed or random")

const savedFile = join(root, "scripts", "planted-bugs", "seeds.json")
const saved = JSON.parse(readFileSync(savedFile, "utf8"))

const names = positionals.length > 0 ? positionals : values.gate || values.renew ? Object.keys(saved) : undefined
const chosen = bugs.filter(({ name }) => names?.includes(name) ?? true)
const sought = chosen.filter(({ test }) => test === undefined)

/** Other files do not pass through this process, which makes the build much faster. */
const withBugs = new RegExp(`(${bugs.map(({ file }) => basename(file, ".ts")).join("|")})\\.ts$`)

const plant = {
  name: "plant",
  setup: (bundler) =>
    bundler.onLoad({ filter: withBugs }, ({ path }) => {
      const own = sought.filter(({ file }) => file === relative(root, path).replaceAll("\\", "/"))
      return { loader: "ts", contents: own.reduce(planted, readFileSync(path, "utf8")) }
    })
}

globalThis.identity = (value) => value
globalThis.plantedBugs = new Set()

const outfile = join(root, "build", `planted-bugs-${process.pid}.mjs`)
mkdirSync(join(root, "build"), { recursive: true })
await build({
  stdin: {
    contents: `export * from "./test/swarm/run.js"
      export { designOf } from "./test/swarm/durable/joints/setting.js"
      export { runPromise } from "effect/Effect"`,
    resolveDir: root
  },
  outfile,
  bundle: true,
  platform: "node",
  format: "esm",
  packages: "external",
  tsconfig: join(root, "config/tsconfig.base.json"),
  plugins: [plant]
})
const { designOf, drawsOf, isDrawnBy, runPromise, runRange } = await import(pathToFileURL(outfile).href).finally(() =>
  rmSync(outfile)
)

/** Some bugs cause endless traffic. It counts only if the seed needs less than half of these turns without a bug. */
const maxTurns = 400_000

/** The seeds in which the expression of each bug has run. */
const reached = new Map(bugs.map(({ name }) => [name, new Set()]))

/** With a `feature`, the seed runs the joints of durable actors. */
const violationOf = async (seed, some, { disturbance, feature, law, scenario } = some[0]) => {
  const on = new Set(some.map(({ name }) => name))
  globalThis.plantedBugs = { has: (name) => on.has(name) && reached.get(name).add(seed).size > 0 }
  const choice = (feature ?? scenario) && { profile: "durable", scenario: scenario ?? "joints", feature, disturbance }
  const [{ violations }] = await runPromise(
    runRange(
      { from: seed, to: seed },
      { ...choice, strategy: values.strategy, maxTurns: some.length > 0 ? maxTurns : maxTurns / 2 }
    )
  )
  return violations.find(({ property }) => property === (law ?? property))
}

const cpuSeconds = () => process.cpuUsage().user / 1e6

/** The bugs for which no seed is found yet, each with the number of its runs. */
const hidden = new Map(sought.map((bug) => [bug, 0]))

const report = ({ name }, seed, { detail, property }) => {
  console.log(`${name}: seed ${seed}: ${property}: ${detail.split("\n")[0].slice(0, 110)}`)
  if (!values.renew) return
  writeFileSync(savedFile, `${JSON.stringify(Object.assign(saved, { [name]: seed }), undefined, 2)}\n`)
}

/** Finds each of these bugs that fails the seed alone, by halving. `violation` is that of all together. */
const blame = async (seed, some, violation) => {
  if (violation === undefined) return
  if (some.length === 1) {
    hidden.delete(some[0])
    return report(some[0], seed, violation)
  }
  for (const half of [some.slice(0, some.length >> 1), some.slice(some.length >> 1)]) {
    await blame(seed, half, await violationOf(seed, half))
  }
}

const attemptTogether = async (seed, some) => {
  if (some.length === 0) return
  for (const bug of some) hidden.set(bug, hidden.get(bug) + 1)
  const violation = await violationOf(seed, some)
  const other = violation && await violationOf(seed, [], { ...some[0], law: undefined })
  if (other === undefined) return blame(seed, some, violation)
  console.log(`seed ${seed} fails without a planted bug: ${other.property}: ${other.detail.slice(0, 300)}`)
}

/** Most runs pass, so one run has all bugs that the seed can meet. One with a law runs alone, because others could hide that law. */
const attempt = async (seed, candidates) => {
  const isAlone = ({ feature, law }) => (feature ?? law) !== undefined
  const drawn = candidates.filter(({ needs }) => needs === undefined || isDrawnBy(seed, needs))
    .filter(({ design = {} }) => Object.entries(design).every(([key, value]) => designOf(drawsOf(seed))[key] === value))
  await attemptTogether(seed, drawn.filter((bug) => !isAlone(bug)))
  for (const bug of drawn.filter(isAlone)) await attemptTogether(seed, [bug])
}

// a saved seed only saves time: after a change of the swarm, the search goes on without it
for (const seed of values.gate ? new Set(Object.values(saved)) : []) {
  await attempt(seed, sought.filter(({ name }) => saved[name] === seed))
}
const [first, last] = values.seeds.split("..").map(Number)
let seed = first
for (; seed <= last && hidden.size > 0 && cpuSeconds() < Number(values.cpu); seed++) {
  await attempt(seed, [...hidden.keys()])
  if (seed % 100 === 0) console.error(`seed ${seed}: ${hidden.size} bugs are left`)
}
for (const [{ name }, runs] of hidden) {
  console.log(`${name}: NOT FOUND up to seed ${seed - 1}; ${reached.get(name).size} of ${runs} runs reached its place`)
}
let missed = hidden.size
for (const bug of chosen.filter(({ test }) => test !== undefined)) {
  const { detail, isFound } = tryTest(bug)
  console.log(`${bug.name}: ${isFound ? "" : "NOT FOUND by "}${bug.test.file}: ${detail.slice(0, 200)}`)
  if (!isFound) missed++
}
console.log(`found ${chosen.length - missed} of ${chosen.length}, in ${Math.round(cpuSeconds())} s of processor time`)
process.exitCode = missed === 0 ? 0 : 1
