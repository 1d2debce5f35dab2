// Shows that the swarm finds faults. It takes fixes out of a bundle of the source, one at a time, and looks for a seed
// that fails without the fix and passes with it. The exit status is 1 if a bug is not found.
// usage: node scripts/planted-bugs.mjs [--seeds 1000] [--runs 1000] [NAME...]
// --seeds  the last seed
// --runs   the number of seeds that are run for one bug. Seeds that do not draw what it needs are skipped.
import { build } from "esbuild"
import { mkdirSync, readFileSync, rmSync } from "node:fs"
import { join, relative } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { parseArgs } from "node:util"
import { root } from "./package/manifest.mjs"
import { bugs, planted } from "./planted-bugs/bugs.mjs"

const { positionals, values } = parseArgs({
  options: { seeds: { type: "string", default: "1000" }, runs: { type: "string", default: "1000" } },
  allowPositionals: true
})
const unknown = positionals.filter((name) => !bugs.some((bug) => bug.name === name))
if (unknown.length > 0) {
  throw new RangeError(`no bug ${unknown[0]}; the bugs: ${bugs.map(({ name }) => name).join(", ")}`)
}

const plant = {
  name: "plant",
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const own = bugs.filter(({ file }) => file === relative(root, path).replaceAll("\\", "/"))
      return { loader: "ts", contents: own.reduce(planted, readFileSync(path, "utf8")) }
    })
}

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

const search = async ({ name, needs }) => {
  let runs = 0
  for (let seed = 1; seed <= Number(values.seeds) && runs < Number(values.runs); seed++) {
    if (!isDrawnBy(seed, needs)) continue
    runs++
    const found = await violationOf(seed, name)
    if (found === undefined) continue
    const other = await violationOf(seed, undefined)
    if (other === undefined) return `seed ${seed}, run ${runs}: ${found.property}: ${found.detail.slice(0, 100)}`
    console.log(`seed ${seed} fails without a planted bug: ${other.property}: ${other.detail}`)
  }
  process.exitCode = 1
  return `NOT FOUND in ${runs} runs`
}

for (const bug of bugs) {
  if (positionals.length === 0 || positionals.includes(bug.name)) console.log(`${bug.name}: ${await search(bug)}`)
}
