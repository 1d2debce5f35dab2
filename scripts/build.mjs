// Builds dist from src. It deletes the old dist first, so that no module of an earlier build can be imported.
// Only one process builds at a time. Others wait for it, and then use its result.
// usage: node scripts/build.mjs
// Other scripts call `ensureBuilt`, which builds only if src is newer than dist.
import { spawnSync } from "node:child_process"
import {
  chmodSync,
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync
} from "node:fs"
import { writeFileSync, writeSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { forward } from "./forward.mjs"

const root = fileURLToPath(new URL("..", import.meta.url))
const path = (...parts) => join(root, ...parts)
const main = path("dist", "cli", "main.js")
/** The modules of the command line, until they are bundled. */
const cli = (...parts) => path("dist", "modules", "cli", ...parts)
const bin = path("build", "bin")
const stamp = path("build", "dist.stamp")
const lock = path("build", "dist.lock")
const scripts = ["scripts/build.mjs", "scripts/join.mjs"]
const inputs = ["package.json", "tsconfig.base.json", "tsconfig.src.json", "tsconfig.build.json", ...scripts]

/** Returns the time of the last change in src. Folders count too, because they change when a file is deleted. */
const newestInput = () => {
  const below = readdirSync(path("src"), { recursive: true }).map((name) => path("src", name))
  return Math.max(...[path("src"), ...below, ...inputs.map((name) => path(name))].map((file) => statSync(file).mtimeMs))
}

const isCurrent = () => existsSync(main) && existsSync(stamp) && Number(readFileSync(stamp, "utf8")) >= newestInput()

const isAlive = (pid) => {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return error.code === "EPERM"
  }
}

const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)

/** Runs `body` with the lock file. Takes over the lock of a process that has ended. */
const exclusively = (body) => {
  mkdirSync(path("build"), { recursive: true })
  for (;;) {
    try {
      const file = openSync(lock, "wx")
      writeSync(file, String(process.pid))
      closeSync(file)
      break
    } catch (error) {
      if (error.code !== "EEXIST") throw error
      const owner = existsSync(lock) ? Number(readFileSync(lock, "utf8")) : 0
      if (owner > 0 && !isAlive(owner)) rmSync(lock, { force: true })
      else pause()
    }
  }
  try {
    return body()
  } finally {
    rmSync(lock, { force: true })
  }
}

/** `scripts/kill-rounds.mjs` runs this module with its own copy of Effect. */
const workload = join("internal", "demo", "workload.js")

/** The script of the page `/docs`. It has 2 MB, so the bundles share one copy, and read it on request. */
const swagger = "internal/httpApiSwagger.js"

/** Returns the licences of the packages in a bundle, which must be distributed with their code. */
const licences = (files) => {
  const folders = files.map((file) => /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(file)?.[1])
  return [...new Set(folders.filter((folder) => folder !== undefined))].toSorted().map((folder) => {
    const { license, name, version } = JSON.parse(readFileSync(path(folder, "package.json"), "utf8"))
    const file = readdirSync(path(folder)).find((entry) => /^licen[cs]e/i.test(entry))
    const text = file === undefined ? `${license}\n` : readFileSync(path(folder, file), "utf8")
    return `${name} ${version}\n\n${text}`
  }).join(`\n${"-".repeat(80)}\n`)
}

/**
 * Bundles the command line into a few files, which include its dependencies. A command loads only the files that it
 * needs. Without this, a short command would spend most of its time on finding and reading 850 modules, and every
 * application would have to install packages that only the command line uses. All files are in one folder, because
 * worker threads are started from files in the folder of the current file.
 */
const bundle = () => {
  const { buildSync } = createRequire(import.meta.url)("esbuild") // loaded only for a build
  rmSync(bin, { recursive: true, force: true })
  const common = {
    absWorkingDir: root,
    bundle: true,
    platform: "node",
    target: "node20",
    // Node.js reads and parses the whole text at each start; names stay, for errors
    minifyWhitespace: true,
    minifySyntax: true,
    metafile: true,
    logLevel: "warning"
  }
  // two packages load other files from their own folders
  const external = ["esbuild", "lmdb", `./${swagger}`]
  const threads = ["check/checkWorker", "graph/graphThread", "simulate/seedWorker", "sort/sortThread"].map((name) =>
    cli("internal", `${name}.js`)
  )
  const { metafile } = buildSync({
    ...common,
    entryPoints: [cli("main.js"), cli("internal", "compiled.js"), ...threads],
    outdir: bin,
    entryNames: "[name]",
    splitting: true,
    format: "esm",
    external,
    // CommonJS dependencies call `require`. The modules of a bundle share one scope, so this import has a name that
    // occurs in no source file.
    banner: {
      js:
        `import { createRequire as bundleRequire } from "node:module"; const require = bundleRequire(import.meta.url);`
    }
  })
  // compiled.ts runs these files, each of which has only one command
  for (const command of ["Check", "Node"]) {
    const others = readdirSync(cli()).filter((name) => !new RegExp(`^(${command}|Errors|Output)\\.js$`).test(name))
    const unused = ["./models/scenarioOptions.js", "./models/subjectOptions.js"]
    if (command === "Node") {
      unused.push("./models/modelOptions.js", "./check/branches.js", "./arguments/wizard.js", "@nats-io/transport-node")
    }
    buildSync({
      ...common,
      entryPoints: [cli("internal", "commandLine.js")],
      outfile: join(bin, `${command.toLowerCase()}.cjs`),
      format: "cjs",
      external: [...external, ...others.map((name) => `../${name}`), ...unused],
      supported: { "dynamic-import": false }, // a script of node:vm cannot import
      define: { "import.meta.url": "bundleUrl" },
      banner: { js: `(require, module, bundleUrl) => { "use strict";` },
      footer: { js: "}" }
    })
  }
  writeFileSync(join(bin, "LICENCES.txt"), licences(Object.keys(metafile.inputs)))
  mkdirSync(join(bin, "internal", "demo"), { recursive: true })
  renameSync(cli(workload), join(bin, workload))
  copyFileSync(path("node_modules", "@effect", "platform", "dist", "esm", swagger), join(bin, swagger))
  for (const folder of [cli(), path("dist", "cli")]) rmSync(folder, { recursive: true })
  renameSync(bin, path("dist", "cli"))
  chmodSync(main, 0o755)
  for (const command of ["check", "node"]) {
    const script = path("scripts", "compiled.mjs")
    const { status, stderr } = spawnSync(process.execPath, [script, command], { encoding: "utf8", timeout: 120_000 })
    if (status !== 0) throw new Error(`scripts/compiled.mjs ${command} failed: ${stderr}`)
  }
}

const succeeds = (...words) => {
  const { error, status } = spawnSync(process.execPath, words, { cwd: root, stdio: ["ignore", 2, 2] })
  if (error) throw error
  return status === 0
}

const compile = () => {
  if (!existsSync(path("node_modules", "esbuild"))) {
    console.error("the build needs the development dependencies: run npm ci --ignore-scripts first")
    return false
  }
  const newest = newestInput()
  rmSync(path("dist"), { recursive: true, force: true })
  rmSync(stamp, { force: true })
  const compiler = path("node_modules", "@typescript", "native", "bin", "tsc")
  if (!succeeds(compiler, "-p", "tsconfig.build.json", "--noEmitOnError")) return false
  if (!succeeds(path("scripts", "join.mjs"))) return false
  forward(root)
  bundle()
  writeFileSync(stamp, String(newest))
  return true
}

/** Builds if src is newer than dist. Returns false if there were errors, which the compiler has printed. */
export const ensureBuilt = () => isCurrent() || exclusively(() => isCurrent() || compile())

if (process.argv[1] === fileURLToPath(import.meta.url)) process.exitCode = exclusively(compile) ? 0 : 1
