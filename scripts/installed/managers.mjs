// Installs Synod from its tarball and from its git repository, with npm and with pnpm, and runs the README's programs.
import { equal, match } from "node:assert/strict"
import { existsSync } from "node:fs"
import { delimiter, join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { manifest, root } from "../package/manifest.mjs"
import { samplesOf, writeSamples } from "../samples.mjs"
import { copyCheckout, emptyProject } from "../support/applications.mjs"
import { node, run } from "../support/processes.mjs"
import { isTest, lastPrinted, runTests } from "./manual.mjs"

const pnpm = "pnpm@12.32.0"

const quiet = { npm_config_audit: "false", npm_config_fund: "false", npm_config_ignore_scripts: "true" }

export const shell = (commands, folder, variables) =>
  run("sh", ["-ec", commands], folder, { ...process.env, ...quiet, ...variables })

/** Installs pnpm below a folder, unless it is there. Returns the variables with which a shell finds it. */
export const withPnpm = async (parent) => {
  const tools = join(parent, "pnpm-itself")
  if (!existsSync(tools)) await shell(`npm install ${pnpm} --ignore-scripts=false`, emptyProject(tools))
  return { PATH: `${join(tools, "node_modules/.bin")}${delimiter}${process.env.PATH}` }
}

const runReadme = async (folder) => {
  const samples = samplesOf(root, ["README.md"])
  writeSamples(folder, samples)
  equal(lastPrinted(await node(["actor.ts"], folder)), "42")
  equal(lastPrinted(await node(["player.ts"], folder)), "3")
  equal(lastPrinted(await node(["bank.ts"], folder)), "5")
  const tests = writeSamples(folder, samples.filter(isTest).map(({ code, name }) => ({ code, name: `${name}.test` })))
  match(await runTests(folder, ...tests), new RegExp(`Test Files +${tests.length} passed`))
  equal((await shell("node_modules/.bin/synod --version", folder)).trim(), manifest.version)
  await shell("node_modules/.bin/synod check paxos", folder)
}

export const fromEachSource = async (tarball, parent) => {
  const repository = `git+${pathToFileURL(await copyCheckout(join(parent, "repository")))}`
  const variables = { ...await withPnpm(parent), npm_config_ignore_scripts: "false", npm_config_prefer_offline: "true" }
  const forTests = "@effect/vitest vitest"
  // pnpm hides the peers of a dependency from the program, and runs only the scripts that the project allows
  const allowed = `--allow-build="synod@${repository}" --config.strict-dep-builds=false`
  const ways = {
    "npm-tarball": `npm install "${tarball}" ${forTests}`,
    "pnpm-tarball": `pnpm add --ignore-scripts "${tarball}" effect ${forTests}`,
    "npm-git": `npm install "${repository}" ${forTests}`,
    "pnpm-git": `pnpm add ${allowed} "${repository}" effect ${forTests}`
  }
  for (const [name, command] of Object.entries(ways)) {
    const folder = emptyProject(join(parent, name))
    await shell(command, folder, variables)
    await runReadme(folder)
    console.log(`${name}: ok`)
  }
}
