// Applications that use Synod as their users do.
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { ensureBuilt } from "../../build.mjs"
import { root } from "../../package/manifest.mjs"
import { home, readJson } from "../stage.mjs"
import { run } from "./processes.mjs"

const create = (folder) => {
  mkdirSync(folder)
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", private: true }))
}

export const distOf = (application) => join(application, "node_modules", "synod", "dist")

/** An application on Effect 3, with the build of this checkout and links to its packages. */
export const linked = (folder) => {
  if (!ensureBuilt()) throw new Error("the build failed, see above")
  create(folder)
  mkdirSync(join(folder, "node_modules"))
  for (const name of readdirSync(join(root, "node_modules")).filter((entry) => !entry.startsWith("."))) {
    symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name), "dir")
  }
  // vitest would compile a linked package again
  for (const name of ["package.json", "dist"]) {
    cpSync(join(root, name), join(folder, "node_modules", "synod", name), { recursive: true })
  }
  return folder
}

/** An application on Effect 4. One command installs all its packages, and fails if their peers do not fit. */
export const installed = async (folder, tarball) => {
  create(folder)
  const tested = readJson(join(home, "package.json")).devDependencies
  const packages = Object.entries(tested).map(([name, version]) => `${name}@${version}`)
  const options = ["--strict-peer-deps", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"]
  await run("npm", ["install", tarball, ...packages, ...options], folder, process.env)
  return folder
}
