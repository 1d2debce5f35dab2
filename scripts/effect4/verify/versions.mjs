// Installs the package with the commands of the README and of the guide, beside several versions of Effect.
import { deepEqual, equal, match, ok } from "node:assert/strict"
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import process from "node:process"
import { root } from "../../package/manifest.mjs"
import { oldestEffect } from "../manifest.mjs"
import { home, readJson } from "../stage.mjs"
import { node, run } from "./processes.mjs"
import { replaceIn, withRelabelled } from "./relabelled.mjs"

const pnpm = "pnpm@12.31.0"

const onFolders = ["ActorNode", "ClusterNode", "Storage"]
const onServers = ["PostgresActorStore", "PostgresLog", "EtcdLog"]

/** Returns the lines of a page that install the package, for this tarball. */
const documented = (page, pattern, tarball) => {
  const lines = pattern.exec(readFileSync(join(root, page), "utf8"))
  if (lines === null) throw new Error(`${page} no longer has the commands that install the edition for Effect 4`)
  return lines[0].replace(/\S*synod-effect4\S*/, `"${tarball}"`)
}

const project = (folder, dependencies = {}) => {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", private: true, dependencies }))
  cpSync(join(import.meta.dirname, "opener.mjs"), join(folder, "opener.mjs"))
  return folder
}

const quiet = { npm_config_audit: "false", npm_config_fund: "false", npm_config_ignore_scripts: "true" }

const shell = (commands, folder, variables) =>
  run("sh", ["-ec", commands], folder, { ...process.env, ...quiet, ...variables })

const effectIn = (folder) => readJson(join(folder, "node_modules/effect/package.json")).version

/** Runs nodes on new folders. Returns how often they have logged the check of the version. */
const countChecks = async (folder) => {
  const output = await node(["opener.mjs", ...onFolders], folder)
  deepEqual(output.match(/^\w+: .*/gm), ["ActorNode: 1", "ClusterNode: stored", "Storage: stored"])
  rmSync(join(folder, "data"), { recursive: true })
  return output.split("compatibility check").length - 1
}

const besidePinned = async (folder, commands, manager, variables) => {
  project(folder, { effect: oldestEffect })
  await shell(`${manager} install\n${commands}`, folder, variables)
  equal(readJson(join(folder, "package.json")).dependencies.effect, oldestEffect)
  equal(readJson(join(folder, "node_modules/@effect/sql-pg/package.json")).version, oldestEffect)

  // a tested version does not even load the known answers
  const internal = join(folder, "node_modules/synod/dist/internal")
  rmSync(join(internal, readdirSync(internal).find((file) => /^knownAnswers.*\.js$/.test(file))))
  equal(await countChecks(folder), 0)
}

const withChangedId = async (folder) => {
  replaceIn(join(folder, "node_modules/effect/dist/workflow/internal/crypto.js"), "slice(0, 32)", "slice(1, 33)")
  const ways = [...onFolders, ...onServers]
  const lines = (await node(["opener.mjs", ...ways], folder)).trim().split("\n")
  equal(lines.length, ways.length, lines.join("\n"))
  for (const line of lines) match(line, /^\w+: Error: synod opens no data .* in the id of a workflow's execution/)
  ok(!existsSync(join(folder, "data")), "a refused node has created its folder")

  await shell(/npm install .*/.exec(lines[0])[0], folder)
  equal(await countChecks(folder), 0)
}

export const otherVersions = async (tarball, folder) => {
  const plain = documented("README.md", /^npm install \S*synod-effect4\S*$/m, tarball)
  const commands = documented("docs/guide/getting-started.md", /^v=.*\nnpm install .*synod-effect4.*/m, tarball)

  const empty = project(join(folder, "empty"))
  await shell(plain, empty)
  await countChecks(empty)

  await besidePinned(join(folder, "pinned"), commands, "npm")

  const tools = project(join(folder, "tools"))
  await shell(`npm install ${pnpm} --ignore-scripts=false`, tools)
  await besidePinned(join(folder, "pnpm"), commands.replace("npm install", "pnpm add --ignore-scripts"), "pnpm", {
    PATH: `${join(tools, "node_modules/.bin")}${delimiter}${process.env.PATH}`
  })

  const next = `4.${Number(effectIn(home).split(".")[1]) + 1}.0`
  const later = project(join(folder, "later"))
  await withRelabelled(next, join(folder, "registry"), (url) => shell(plain, later, { npm_config_registry: url }))
  equal(effectIn(later), next)
  equal(await countChecks(later), 1)
  await withChangedId(later)

  return `the newest Effect (${effectIn(empty)}), a pinned ${oldestEffect} with npm and pnpm, and a relabelled ${next}`
}
