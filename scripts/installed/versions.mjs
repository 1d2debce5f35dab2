// Installs the package with the commands of the guide, beside several versions of Effect.
import { deepEqual, equal, match, ok } from "node:assert/strict"
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { manifest, readJson, root } from "../package/manifest.mjs"
import { emptyProject } from "../support/applications.mjs"
import { node } from "../support/processes.mjs"
import { shell, withPnpm } from "./managers.mjs"
import { replaceIn, withRelabelled } from "./relabelled.mjs"

const oldestEffect = manifest.peerDependencies.effect.slice("^".length)

const onFolders = ["ActorNode", "ClusterNode", "Storage"]
const onServers = ["PostgresActorStore", "PostgresLog", "EtcdLog"]

/** Returns the lines of the guide that install the package, for this tarball. */
const documented = (pattern, tarball) => {
  const page = "docs/guide/getting-started.md"
  const lines = pattern.exec(readFileSync(join(root, page), "utf8"))
  if (lines === null) throw new Error(`${page} no longer has the commands that install the package`)
  return lines[0].replace(/\S*synod-\S*\.tgz/, `"${tarball}"`)
}

const project = (folder, dependencies) => {
  cpSync(join(import.meta.dirname, "opener.mjs"), join(emptyProject(folder, dependencies), "opener.mjs"))
  return folder
}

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
  const plain = documented(/^npm install \S*synod-\S*\.tgz.*/m, tarball)
  const commands = documented(/^v=.*\nnpm install .*synod-\S*\.tgz.*/m, tarball)

  const empty = project(join(folder, "empty"))
  await shell(plain, empty)
  await countChecks(empty)

  await besidePinned(join(folder, "pinned"), commands, "npm")

  const forPnpm = commands.replace("npm install", "pnpm add --ignore-scripts")
  await besidePinned(join(folder, "pnpm"), forPnpm, "pnpm", await withPnpm(folder))

  const next = `4.${Number(effectIn(root).split(".")[1]) + 1}.0`
  const later = project(join(folder, "later"))
  await withRelabelled(next, join(folder, "registry"), (url) => shell(plain, later, { npm_config_registry: url }))
  equal(effectIn(later), next)
  equal(await countChecks(later), 1)
  await withChangedId(later)

  return `the newest Effect (${effectIn(empty)}), a pinned ${oldestEffect} with npm and pnpm, and a relabelled ${next}`
}
