/** Runs our workloads on another version of this package: the tarball or the built checkout that BENCH_BASELINE names. */
import { cpSync } from "node:fs"
import { basename, join } from "node:path"
import process from "node:process"
import { ownVersion, root } from "./Checkout.js"
import { copyPackage, isPackage, isTarball } from "./earlier.js"
import type { Group, Implementation, Role } from "./Suite.js"

export const baselineName = "earlier Synod"

const source = process.env["BENCH_BASELINE"] ?? ""

const isBuilt = (): boolean => source !== "" && isPackage(source)

const hint = "name a tarball of Synod in BENCH_BASELINE, or another checkout after `npm run build`"

const copy = join(root, "build", "bench-baseline")
let isCopied = false

/** The benchmarks import the package by its name, so a copy of them within the other package gets that version. */
const copiedWorker = (): string => {
  if (!isCopied) {
    copyPackage(source, copy)
    cpSync(join(root, "build", "bench"), copy, { recursive: true })
    isCopied = true
  }
  return join(copy, "benchmarks", "harness", "worker.js")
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
      if (!isBuilt()) return ""
      return isTarball(source) ? basename(source) : ownVersion(source)
    },
    requires: { installed: isBuilt, hint },
    command: () => [process.execPath, "--expose-gc", copiedWorker(), suite, group.name, own.name]
  }
  return { ...group, implementations: [own, earlier] }
}
