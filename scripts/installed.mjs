// Checks the package in projects that install it from a registry's packages. All parts run even when one fails.
// scripts/tarball.mjs and scripts/docs.mjs have the checks that need no registry.
// usage: node scripts/installed.mjs [--tarball FILE] [--except] [PART...]
// --tarball   a package that is already packed
// --except    runs all parts but the named ones
import { mkdtempSync } from "node:fs"
import { join, resolve } from "node:path"
import process from "node:process"
import { parseArgs } from "node:util"
import { benchmarks } from "./installed/benchmarks.mjs"
import { frameworks } from "./installed/frameworks.mjs"
import { fromEachSource } from "./installed/managers.mjs"
import { runPages, scheduler, shop } from "./installed/manual.mjs"
import { otherRuntimes } from "./installed/runtimes.mjs"
import { otherVersions } from "./installed/versions.mjs"
import { root } from "./package/manifest.mjs"
import { installed, packed, temporaryFolder } from "./support/applications.mjs"
import { runParts } from "./support/parts.mjs"

const { positionals, values } = parseArgs({
  options: { tarball: { type: "string" }, except: { type: "boolean" } },
  allowPositionals: true
})
const temporary = temporaryFolder("installed")

// the parts start about a hundred processes, and each would compile Effect anew
process.env.NODE_COMPILE_CACHE = join(temporary, "compiled")

const once = (make) => {
  let made
  return () => made ??= make()
}

const tarball = once(async () => resolve(values.tarball ?? await packed(temporary)))

const application = once(async () => installed(join(temporary, "application"), await tarball()))

const parts = {
  pages: async () => runPages(await application(), root),
  benchmarks: async () => benchmarks(await application()),
  shop: async () => shop(await application()),
  scheduler: async () => scheduler(await application()),
  frameworks: async () => frameworks(mkdtempSync(join(temporary, "frameworks-")), await tarball()),
  managers: async () => fromEachSource(await tarball(), temporary),
  versions: async () => otherVersions(await tarball(), temporary),
  "bun-deno": async () => otherRuntimes(await application(), join(temporary, "runtimes"))
}

await runParts(parts, values.except ? Object.keys(parts).filter((name) => !positionals.includes(name)) : positionals)
