// Runs Synod's own cases of the benchmarks on the package in effect4/build. Run `npm run pack:effect4` first.
// usage: node scripts/effect4/bench.mjs actor|durable [--case TEXT] [--rounds 5] [--quick] [--json]
// The results go to effect4/build/build/bench/benchmarks/results.
// With --build, it packs the edition, compiles the benchmarks and prints their folder, for `synod bench editions`.
import { buildSync } from "esbuild"
import { execFileSync } from "node:child_process"
import { existsSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { writeFile } from "node:fs/promises"
import { join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { parseArgs } from "node:util"
import { root } from "../package/manifest.mjs"
import { edition } from "./manifest.mjs"
import { stage, staged } from "./stage.mjs"

const { positionals, values } = parseArgs({
  options: {
    build: { type: "boolean", default: false },
    case: { type: "string", multiple: true, default: [] },
    rounds: { type: "string", default: "5" },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false }
  },
  allowPositionals: true
})
if (values.build) execFileSync(process.execPath, [join(root, "scripts", "effect4.mjs"), "pack"])
if (!existsSync(join(staged, "dist", "index.js"))) throw new Error("run npm run pack:effect4 first")

// A package named synod, so that the benchmarks import the built one. Their own calls of Effect use the adapters.
const out = join(staged, "build", "bench")
stage()
rmSync(out, { recursive: true, force: true })
buildSync({
  absWorkingDir: staged,
  entryPoints: ["benchmarks/**/*.ts", "src/**/*.ts", "test/edition/effect/**/*.ts"],
  outbase: ".",
  outdir: out,
  target: "node22",
  tsconfig: "config/tsconfig.base.json",
  logLevel: "error"
})
symlinkSync(join(staged, "dist"), join(out, "dist"), "dir")
writeFileSync(join(out, "package.json"), JSON.stringify({ ...edition, name: "synod" }))
writeFileSync(join(out, "benchmarks", "README.md"), "")

// the other suites, and several peers, need Effect 3
writeFileSync(
  join(out, "benchmarks", "suites", "index.js"),
  `import { actor } from "./actor/index.js"
  import { durable } from "./durable/index.js"
  export const suites = [actor, durable]
  for (const group of suites.flatMap(({ groups }) => groups)) {
    group.implementations = group.implementations.filter(({ role }) => role === "ours")
  }`
)

if (values.build) {
  console.log(join(out, "benchmarks"))
} else {
  const { main } = await import(pathToFileURL(join(out, "benchmarks", "main.js")).href)
  await main({
    ...values,
    suites: positionals,
    against: [],
    cases: values.case,
    rounds: Number(values.rounds),
    write: writeFile
  })
}
