// Runs verify.mjs on another version of Effect, in a copy of the checkout. The checkout keeps its installed packages.
import { spawnSync } from "node:child_process"
import { cpSync, readdirSync, symlinkSync } from "node:fs"
import { basename, join } from "node:path"
import process from "node:process"
import { root } from "../../package/manifest.mjs"
import { isEffect } from "../manifest.mjs"
import { home, readJson } from "../stage.mjs"

const generated = [".git", "node_modules", "build", "dist", "effect4"]

/** `version` is anything that npm accepts after `effect@`. Returns the exit status. */
export const verifyOn = (version, args, copy) => {
  for (const name of readdirSync(root).filter((entry) => !generated.includes(entry))) {
    cpSync(join(root, name), join(copy, name), { recursive: true, filter: (file) => basename(file) !== "node_modules" })
  }
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"), "dir")
  for (const name of ["package.json", "package-lock.json"]) cpSync(join(home, name), join(copy, "effect4", name))

  const packages = Object.keys(readJson(join(home, "package.json")).devDependencies).filter(isEffect)
  const npm = (...given) => spawnSync("npm", given, { cwd: join(copy, "effect4"), stdio: "inherit" }).status
  const options = ["--save-dev", "--save-exact", "--ignore-scripts", "--no-audit", "--no-fund"]
  if (npm("install", ...packages.map((name) => `${name}@${version}`), ...options) !== 0) return 1

  console.log(`effect ${readJson(join(copy, "effect4/node_modules/effect/package.json")).version}`)
  const script = join(copy, "scripts/effect4/verify.mjs")
  return spawnSync(process.execPath, [script, ...args], { cwd: copy, stdio: "inherit" }).status ?? 1
}
