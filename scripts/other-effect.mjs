// Runs stages of .ci/run on another version of Effect, in a copy of the checkout. The checkout keeps its installed packages.
// usage: node scripts/other-effect.mjs VERSION [STAGE...]
// VERSION is anything that npm accepts after `effect@`, such as 4.2.1 or latest. The default stages are those that run Effect.
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import process from "node:process"
import { manifest, readJson } from "./package/manifest.mjs"
import { copyCheckout, isEffect, temporaryFolder } from "./support/applications.mjs"

const [version, ...stages] = process.argv.slice(2)
if (version === undefined) {
  console.error("usage: node scripts/other-effect.mjs VERSION [STAGE...]")
  process.exit(2)
}

const copy = await copyCheckout(temporaryFolder("other-effect"))
const run = (command, args) => spawnSync(command, args, { cwd: copy, stdio: "inherit" }).status ?? 1

const packages = Object.keys(manifest.devDependencies).filter(isEffect).map((name) => `${name}@${version}`)
const options = ["--no-save", "--ignore-scripts", "--no-audit", "--no-fund"]
if (run("npm", ["install", ...packages, ...options]) !== 0) process.exit(1)

console.log(`effect ${readJson(join(copy, "node_modules/effect/package.json")).version}`)
process.exit(
  run(".ci/run", stages.length > 0 ? stages : "types quick slow live swarm docs released installed".split(" "))
)
