// Builds dist from src. It deletes the old dist first, so that no module of an earlier build can be imported.
// It does not check types: `npm run check` does. The steps are in scripts/package/dist.mjs. There are two kinds:
//   quick     the code of the library and the command, in a few seconds
//   package   what users install. It adds types, source maps and the modules for bundlers, and serves as `quick` too.
// Only one process builds at a time. Others wait for it, and then use its result.
// package.json runs it as `prepack`, and as `preprepare` for an install from git. npm would warn each user of the
// tarball about a script `prepare`.
// usage: node scripts/build.mjs    builds the package, unless dist has it
// Other scripts call `ensureBuilt`.
import { spawnSync } from "node:child_process"
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs"
import { writeFileSync, writeSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { showProgress } from "./progress.mjs"

const root = fileURLToPath(new URL("..", import.meta.url))
const path = (...parts) => join(root, ...parts)

/** The entry of the command. */
export const main = path("dist", "cli", "main.js")

const stamp = path("build", "dist.stamp")
const lock = path("build", "dist.lock")
const scripts = readdirSync(path("scripts", "package")).map((name) => `scripts/package/${name}`)
const inputs = [
  "package.json",
  "config/tsconfig.base.json",
  "config/tsconfig.src.json",
  "config/tsconfig.build.json",
  ...scripts
]

/** Returns the time of the last change in src. Folders count too, because they change when a file is deleted. */
const newestInput = () => {
  const below = readdirSync(path("src"), { recursive: true }).map((name) => path("src", name))
  return Math.max(...[path("src"), ...below, ...inputs.map((name) => path(name))].map((file) => statSync(file).mtimeMs))
}

/** Whether dist was built from the present source, and has what this kind has. */
const isCurrent = (kind) => {
  if (!existsSync(main) || !existsSync(stamp)) return false
  const [built, time] = readFileSync(stamp, "utf8").split(" ")
  return (built === kind || built === "package") && Number(time) >= newestInput()
}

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

const compile = (kind) => {
  if (!existsSync(path("node_modules", "esbuild"))) {
    console.error("the build needs the development dependencies: run npm ci --ignore-scripts first")
    return false
  }
  const newest = newestInput()
  rmSync(path("dist"), { recursive: true, force: true })
  rmSync(stamp, { force: true })
  const script = path("scripts", "package", "dist.mjs")
  const { error, status } = spawnSync(process.execPath, [script, kind], { stdio: ["ignore", 2, 2] })
  if (error) throw error
  if (status !== 0) return false
  writeFileSync(stamp, `${kind} ${newest}`)
  return true
}

/** Runs `body` with the lock file, and says so while it waits for the lock or works. */
const build = (body) => {
  console.error("synod: building the package")
  const stop = showProgress("synod: still building the package")
  try {
    return exclusively(body)
  } finally {
    stop()
  }
}

/** Builds if src is newer than dist. Returns false if there were errors, which the compiler has printed. */
export const ensureBuilt = (kind = "quick") => isCurrent(kind) || build(() => isCurrent(kind) || compile(kind))

if (import.meta.main) process.exitCode = ensureBuilt("package") ? 0 : 1
