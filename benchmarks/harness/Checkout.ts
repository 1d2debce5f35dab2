/** Finds the folder of the repository, from the sources and from their compiled copy. */
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"

/** The copy of an earlier version is a package of the same name, which has no `run.mjs`. */
const isRoot = (folder: string): boolean => {
  const file = join(folder, "package.json")
  return existsSync(file) && existsSync(join(folder, "benchmarks", "run.mjs")) &&
    (JSON.parse(readFileSync(file, "utf8")) as { readonly name?: string }).name === "synod"
}

const findRoot = (from: string): string => {
  if (isRoot(from)) return from
  const above = dirname(from)
  if (above === from) throw new Error("the benchmarks run inside a checkout of the repository")
  return findRoot(above)
}

/** The folder of the repository. */
export const root = findRoot(dirname(fileURLToPath(import.meta.url)))

/** The installed version of a package, from its package.json. */
export const versionOf = (name: string): string => {
  const folders = createRequire(import.meta.url).resolve.paths(name) ?? []
  const file = folders.map((folder) => join(folder, name, "package.json")).find((file) => existsSync(file))
  if (file === undefined) throw new Error(`${name} is not installed: run npm ci`)
  return (JSON.parse(readFileSync(file, "utf8")) as { readonly version: string }).version
}

/** The script of the command `synod`. */
export const synodCommand = join(root, "dist/cli/main.js")

/**
 * The version of this package, with the commit if the checkout is a git repository. Commits of only results and pages
 * do not count, so that a measurement can go on after them.
 */
export const ownVersion = (checkout = root): string => {
  const { version } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as { readonly version: string }
  const log = ["log", "-1", "--abbrev=8", "--format=%h", "--", ".", ":!benchmarks/results", ":!docs", ":!*.md"]
  const { status, stdout } = spawnSync("git", log, { cwd: checkout, encoding: "utf8" })
  return status === 0 && stdout !== "" ? `${version} at commit ${stdout.trim()}` : version
}
