// Checks that a program which follows the released manual keeps working. The code of its pages and examples is compiled and
// run in an application, in the same way as that of the present manual.
import { ok } from "node:assert"
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { brotliDecompressSync } from "node:zlib"
import { runPages, runTests } from "../installed/manual.mjs"
import { blocksOf, compilerFor, examplesOf, pagesOf, writeManual } from "../samples.mjs"
import { distOf, emptyProject } from "../support/applications.mjs"
import { node } from "../support/processes.mjs"
import { differencesOf } from "../transcripts.mjs"
import { fixtures } from "./fixtures.mjs"

const commit = "b86f029"

/** The edits that the upgrade steps of the changelog ask of its programs. */
const upgrades = {
  "docs/guide/workflows.md": [["new Add({ amount }))", `new Add({ amount }), { once: "add" })`]],
  "examples/shop/actors.ts": [["execute(new Refunded())", `execute(new Refunded(), { once: "report" })`]]
}

/** Returns the manual, and a project with its code that shares the packages of the application. */
const unpack = (application) => {
  const manual = mkdtempSync(join(application, `manual-${commit}-`))
  const files = JSON.parse(brotliDecompressSync(readFileSync(join(fixtures, commit, "manual.json.br"))))
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(manual, path)), { recursive: true })
    writeFileSync(join(manual, path), (upgrades[path] ?? []).reduce((old, edit) => old.replace(...edit), text))
  }

  const project = emptyProject(mkdtempSync(`${application}-released-`))
  symlinkSync(join(application, "node_modules"), join(project, "node_modules"), "junction")
  return { files: writeManual(project, manual), manual, project }
}

/** Compiles all code with each of the named options. */
export const compileManual = async (application, options) => {
  const { files, project } = unpack(application)
  for (const name of options) await node(compilerFor(project, name, files), project)
  return `${files.length} blocks and files compiled`
}

/** The size of a search changes with the checker's model of a node. Its verdict and its counterexample must stay. */
const withoutCounts = (block) => ({
  ...block,
  code: block.code.replaceAll(/^(\S+: )\d+ states \(all of them\), .*$/gm, "$1... states (all of them), ...")
    .replaceAll(/^steps: .*$/gm, (line) => line.replaceAll(/\d+/g, "..."))
})

/** Carries out the `console` blocks. */
const followPages = (project, manual, synod) => {
  const differences = pagesOf(manual).flatMap((page) => {
    const blocks = blocksOf(manual, page)
    if (!blocks.some(({ kind }) => kind === "console")) return []
    const folder = mkdtempSync(join(project, "commands-"))
    return differencesOf(blocks.map(withoutCounts), { folder, synod }).map((difference) => `${page}: ${difference}`)
  })
  ok(differences.length === 0, differences.join("\n"))
}

/** The examples of 0.9.0 show the runs of Effect 3, where a seed gave another run. This leaves out seeds and schedules. */
const withoutSeeds = (text) => text.replaceAll(/^ +\d+ ms .*\n/gm, "").replaceAll(/(?<=seed )\d+(, after.*)?/g, "N")

/** Runs each example that ends with what it prints. */
const runExamples = async (project) => {
  const programs = examplesOf(project).filter((file) => dirname(file) === "examples")
  ok(programs.length > 0, "there are no examples")
  const failures = []
  for (const program of programs) {
    const expected = /\/\* prints\n(.*)\*\/\n$/s.exec(readFileSync(join(project, program), "utf8"))[1]
    await node([program], project).then((printed) => {
      if (withoutSeeds(printed) !== withoutSeeds(expected)) failures.push(`${program} printed\n${printed}`)
    }, (error) => failures.push(error.message))
  }
  ok(failures.length === 0, failures.join("\n"))
  return `${programs.length} programs`
}

/** Runs the first programs, the tests and the commands of the pages, and the examples. */
export const runManual = async (application) => {
  const { manual, project } = unpack(application)
  const synod = join(distOf(application), "cli", "main.js")
  await runPages(project, manual)
  followPages(project, manual, synod)
  await runTests(project, "examples/scheduler/scheduler.test.ts")
  await node([synod, "check", "check.ts", "--max-faults", "0"], join(project, "examples", "shop"))
  return `the pages and ${await runExamples(project)} ran`
}
