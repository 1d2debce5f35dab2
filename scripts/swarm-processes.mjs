// Runs the HTTP workload of the swarm, with its judges, against three real processes on each system: lmdb, files,
// postgres and etcd. It kills, stops and pauses them and their engine. Prints one JSON object for each system. The exit
// status is 1 if a law was violated.
// usage: node scripts/swarm-processes.mjs [--seconds 30] [--seed 1] [SYSTEM...]
// --seconds  how long the faults last on each system
import { build } from "esbuild"
import { rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { parseArgs } from "node:util"
import { ensureBuilt } from "./build.mjs"
import { root } from "./package/manifest.mjs"

const { positionals, values } = parseArgs({
  options: { seconds: { type: "string", default: "30" }, seed: { type: "string", default: "1" } },
  allowPositionals: true
})
const [seconds, seed] = [Number(values.seconds), Number(values.seed)]
if (![seconds, seed].every(Number.isSafeInteger)) throw new RangeError("--seconds and --seed expect integers")

// SYNOD_MAIN selects another build, as in the tests
if (process.env.SYNOD_MAIN === undefined && !ensureBuilt()) throw new Error("the build failed, see above")
const commandLine = process.env.SYNOD_MAIN ?? join(root, "dist", "cli", "main.js")

const outdir = join(root, "build", `swarm-processes-${process.pid}`)
process.on("exit", () => rmSync(outdir, { recursive: true, force: true }))
await build({
  entryPoints: ["trial", "logMember"].map((name) => join(root, "test/swarm/processes", `${name}.fixture.ts`)),
  outdir,
  bundle: true,
  platform: "node",
  format: "esm",
  packages: "external",
  tsconfig: join(root, "config/tsconfig.base.json")
})
const { main } = await import(pathToFileURL(join(outdir, "trial.fixture.js")).href)
main({ names: positionals, seconds, seed, commandLine, logMember: join(outdir, "logMember.fixture.js") })
