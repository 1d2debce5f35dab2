// Runs every check of the edition for Effect 4. All parts run even when one fails.
// usage: node scripts/effect4/verify.mjs [--effect VERSION | --tarball FILE] [--only FOLDER] [--except] [PART...]
// --effect    another version of Effect than that of effect4/package.json, such as 4.2.3 or latest
// --tarball   a package that is already built
// --only      runs only the test files in this folder, such as test/network/
// --except    runs all parts but the named ones
// SYNOD_SCALE runs more seeds, as in the tests.
// The exit status is 77 if no file in the folder of --only runs on Effect 4.
import { build } from "esbuild"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import process from "node:process"
import { parseArgs } from "node:util"
import { checkOverloads } from "../package/editor.mjs"
import { checkLoads } from "../package/loads.mjs"
import { aliasesTo, root } from "../package/manifest.mjs"
import { install, stage, staged } from "./stage.mjs"
import { installed, linked } from "./verify/applications.mjs"
import { benchmarks } from "./verify/benchmarks.mjs"
import { mixedCluster } from "./verify/cluster.mjs"
import { frameworks } from "./verify/frameworks.mjs"
import { examples, firstPages, scheduler, shop } from "./verify/manual.mjs"
import { verifyOn } from "./verify/otherEffect.mjs"
import { runParts } from "./verify/parts.mjs"
import { node, run, stopAll } from "./verify/processes.mjs"
import { released } from "./verify/released.mjs"
import { otherRuntimes } from "./verify/runtimes.mjs"
import { isLive, omissionsIn, selection, testFiles } from "./verify/tests.mjs"
import { otherVersions } from "./verify/versions.mjs"

const { positionals, values } = parseArgs({
  options: {
    effect: { type: "string" },
    tarball: { type: "string" },
    only: { type: "string", default: "test/" },
    except: { type: "boolean" }
  },
  allowPositionals: true
})
const temporary = mkdtempSync(join(tmpdir(), "synod-effect4-"))
process.on("exit", () => {
  stopAll()
  rmSync(temporary, { recursive: true, force: true, maxRetries: 3 })
})
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130))

if (values.effect !== undefined) {
  if (values.tarball !== undefined) throw new Error("--effect builds its own package, so it excludes --tarball")
  const args = ["--only", values.only, ...values.except ? ["--except"] : [], ...positionals]
  process.exit(verifyOn(values.effect, args, temporary))
}

// the parts start about a hundred processes, and each would compile Effect anew
process.env.NODE_COMPILE_CACHE = join(temporary, "compiled")

const scale = Number(process.env.SYNOD_SCALE ?? 1)

const edition = (args, env) =>
  run(process.execPath, [join(root, "scripts", "effect4.mjs"), ...args], root, env, 7_200_000 * scale)

const chosenFiles = () => testFiles().filter((file) => file.startsWith(values.only))

/** Returns the totals of vitest. */
const vitest = async (files, env) =>
  files.length === 0 ? "no files" : (await edition(["test", "--reporter=dot", ...files], env)).match(/Tests .*/)[0]

/** Leaves out the workloads of the HTTP server and of Effect Cluster, which are written for Effect 3. */
const withoutServer = {
  name: "without the server",
  setup: (bundler) =>
    bundler.onLoad(
      { filter: /workloads.(http.http|cluster.cluster|expectedLogs)\.ts$/ },
      () => ({ contents: "export let http, cluster, expectingLogs" })
    )
}

const swarm = async (seeds) => {
  const contents = `
    import { runPromise } from "effect/Effect"
    import "./test/edition/effect/members.js"
    import { workloads } from "./test/swarm/parts.js"
    import { runRange } from "./test/swarm/run.js"
    const run = (options) => runPromise(runRange({ from: 1, to: ${seeds} }, options))
    const outcomes = [...await run({ workloads: workloads.filter(Boolean) }), ...await run({ profile: "durable" })]
    const failures = outcomes.filter(({ violations }) => violations.length > 0)
    for (const { seed, violations } of failures) console.log("seed", seed, violations[0])
    process.exit(outcomes.length === ${2 * seeds} && failures.length === 0 ? 0 : 1)`
  const options = {
    bundle: true,
    platform: "node",
    format: "esm",
    packages: "external",
    ignoreAnnotations: true,
    plugins: [withoutServer]
  }
  const [outfile, tsconfig] = [join(staged, "build", "swarm.mjs"), join(staged, "config/tsconfig.base.json")]
  await build({
    stdin: { contents, resolveDir: staged },
    outfile,
    tsconfig,
    alias: aliasesTo(join(staged, "src")),
    ...options
  })
  await node([outfile], staged)
  return `${seeds} seeds of each profile`
}

const once = (make) => {
  let made
  return () => made ??= make()
}

const tarball = once(async () => resolve(values.tarball ?? (await edition(["pack"])).trim().split("\n").at(-1)))

/** These tests use the built packages of both editions. */
const liveTests = async () => {
  const files = chosenFiles().filter(isLive)
  if (files.length > 0) await applications()
  // the test of an example runs npm, which may need the extra certificates of this environment
  return vitest(files, process.env)
}

/** The folder of an application for each major version of Effect. */
const applications = once(async () => ({
  3: linked(join(temporary, "effect3")),
  4: await installed(join(temporary, "effect4"), await tarball())
}))

const parts = {
  types: () => edition(["check"]),
  selection: () => vitest(selection()),
  runtime: () => vitest(chosenFiles().filter((file) => !isLive(file))),
  swarm: () => swarm(scale > 1 ? 10 * scale : 3),
  loads: async () => checkLoads(join((await applications())[4], "node_modules", "synod")),
  pages: async () => firstPages(await applications()),
  examples: async () => examples((await applications())[4]),
  benchmarks: async () => benchmarks((await applications())[4]),
  shop: async () => shop((await applications())[4], scale > 1),
  scheduler: async () => scheduler((await applications())[4]),
  cluster: async () => mixedCluster(await applications(), join(temporary, "cluster")),
  frameworks: async () => frameworks(mkdtempSync(join(temporary, "frameworks-")), await tarball()),
  released: async () => released((await applications())[4]),
  editor: async () => {
    const folders = Object.values(await applications())
    return folders.map((folder) => checkOverloads(join(folder, "node_modules", "synod"))).join("; ")
  },
  versions: async () => otherVersions(await tarball(), join(temporary, "versions")),
  "bun-deno": async () => otherRuntimes(await applications(), join(temporary, "runtimes")),
  live: liveTests
}

install()
stage()
if (values.only !== "test/") {
  for (const line of omissionsIn(values.only)) console.log(line)
  if (chosenFiles().length === 0) {
    console.log(`no file in ${values.only} runs on Effect 4`)
    process.exit(77)
  }
}
await runParts(parts, values.except ? Object.keys(parts).filter((name) => !positionals.includes(name)) : positionals)
