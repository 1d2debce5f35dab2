// Checks that a program which follows the released manual keeps working. The code of its pages and examples is compiled and
// run in an application, in the same way as that of the present manual.
import { ok } from "node:assert"
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { brotliDecompressSync } from "node:zlib"
import { distOf } from "../effect4/verify/applications.mjs"
import { runExamples, runPages, runTests } from "../effect4/verify/manual.mjs"
import { node } from "../effect4/verify/processes.mjs"
import { codeForEffect3, isTranslated, pageForEffect3 } from "../package/effect3.mjs"
import { root } from "../package/manifest.mjs"
import { blocksOf, compilerFor, manualFor, pagesOf, writeManual } from "../samples.mjs"
import { differencesOf } from "../transcripts.mjs"
import { fixtures } from "./fixtures.mjs"

const commit = "b86f029"

/**
 * The changes that a user of that manual must make. Each replaces `from` by `to` in its code. `changelog` is a part of the
 * line of CHANGELOG.md that asks for this.
 */
const upgradeSteps = []

/** Returns the text of each file after the upgrade steps. Throws if a step is needless, or not in the changelog. */
const upgradedFiles = () => {
  const packed = readFileSync(join(fixtures, commit, "manual.json.br"))
  const changes = readFileSync(join(root, "CHANGELOG.md"), "utf8")
  let files = Object.entries(JSON.parse(brotliDecompressSync(packed)))
  for (const { changelog, from, to } of upgradeSteps) {
    ok(changes.includes(changelog), `CHANGELOG.md lacks the upgrade step "${changelog}"`)
    ok(files.some(([, text]) => text.replaceAll(from, to) !== text), `the upgrade step "${changelog}" changes nothing`)
    files = files.map(([path, text]) => [path, text.replaceAll(from, to)])
  }
  return files
}

/** The manual is written for Effect 4. */
const forEffect3 = (path, text) => path.endsWith(".md") ? pageForEffect3(path, text, []) : codeForEffect3(text)

/** Returns the manual, and a project with its code that shares the packages of the application. */
const unpack = (application, version) => {
  const top = mkdtempSync(join(application, `manual-${commit}-`))
  const manual = manualFor(version, top)
  for (const [path, text] of upgradedFiles().filter(([path]) => version === 4 || isTranslated(path))) {
    mkdirSync(dirname(join(manual.folder, path)), { recursive: true })
    writeFileSync(join(manual.folder, path), version === 3 ? forEffect3(path, text) : text)
  }

  const project = mkdtempSync(`${application}-released-`)
  writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module", private: true }))
  symlinkSync(join(application, "node_modules"), join(project, "node_modules"), "junction")
  return { files: writeManual(project, manual), manual, project }
}

/** Compiles all code with each of the named options. */
export const compileManual = async (application, version, options) => {
  const { files, project } = unpack(application, version)
  for (const name of options) await node(compilerFor(project, name, files), project)
  return `${files.length} blocks and files compiled`
}

/** The size of a search changes with the checker's model of a node. Its verdict and its counterexample must stay. */
const withoutCounts = (block) => ({
  ...block,
  code: block.code.replaceAll(/^(\S+: )\d+ states \(all of them\), .*$/gm, "$1... states (all of them), ...")
    .replaceAll(/^steps: .*$/gm, (line) => line.replaceAll(/\d+/g, "..."))
})

/** Carries out the `console` blocks, whose output is that of Effect 3. */
const followPages = (project, manual, synod) => {
  const differences = pagesOf(manual).flatMap((page) => {
    const blocks = blocksOf(manual.folder, page)
    if (!blocks.some(({ kind }) => kind === "console")) return []
    const folder = mkdtempSync(join(project, "commands-"))
    return differencesOf(blocks.map(withoutCounts), { folder, synod }).map((difference) => `${page}: ${difference}`)
  })
  ok(differences.length === 0, differences.join("\n"))
}

/** Runs the first programs, the tests and the commands of the pages, and the examples. */
export const runManual = async (application, version) => {
  const { manual, project } = unpack(application, version)
  const synod = join(distOf(application), "cli", "main.js")
  await runPages([{ application: project, manual }])
  if (version === 3) followPages(project, manual, synod)
  await runTests(project, "examples/scheduler/scheduler.test.ts")
  await node([synod, "check", "check.ts", "--max-faults", "0"], join(project, "examples", "shop"))
  return `the pages and ${await runExamples(project, version)} ran`
}
