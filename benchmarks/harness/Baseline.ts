/** Runs our workloads on another version of this package: the built checkout that BENCH_BASELINE names. */
import { cpSync, existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import process from "node:process"
import { isEffect4, ownVersion, root } from "./Checkout.js"
import type { Group, Implementation, Role } from "./Suite.js"

export const baselineName = "earlier Synod"

const checkout = process.env["BENCH_BASELINE"] ?? ""

/** The folder of a checkout that has the package of this edition. */
const packageIn = (checkout: string): string => resolve(checkout, isEffect4 ? "effect4/build" : ".")

const other = packageIn(checkout)

const isBuilt = (): boolean => checkout !== "" && existsSync(join(other, "dist", "index.js"))

const hint = `run \`npm run ${
  isEffect4 ? "pack:effect4" : "build"
}\` in another checkout, and name it in BENCH_BASELINE`

/** The benchmarks import the package by its name, so a copy within the other checkout gets that version. */
const copiedWorker = (): string => {
  const folder = join(other, "build", "bench-baseline")
  rmSync(folder, { recursive: true, force: true })
  cpSync(join(packageIn(root), "build", "bench"), folder, { recursive: true })
  const worker = join(folder, "benchmarks", "harness", "worker.js")
  if (!isEffect4) return worker
  // for Effect 4, the copy is a package of its own, with a link to dist
  rmSync(join(folder, "dist"))
  symlinkSync(join(other, "dist"), join(folder, "dist"), "dir")
  const manifest = JSON.parse(readFileSync(join(other, "package.json"), "utf8")) as object
  writeFileSync(join(folder, "package.json"), JSON.stringify({ ...manifest, name: "synod" }))
  return worker
}

/** Returns the group with only its first implementation, on both versions. */
export const besideBaseline = (suite: string, group: Group, role: Role): Group => {
  const own = group.implementations[0]!
  const earlier: Implementation = {
    ...own,
    name: baselineName,
    role,
    peer: "baseline",
    get version() {
      return isBuilt() ? ownVersion(checkout) : ""
    },
    requires: { installed: isBuilt, hint },
    command: () => [process.execPath, "--expose-gc", copiedWorker(), suite, group.name, own.name]
  }
  return { ...group, implementations: [own, earlier] }
}
