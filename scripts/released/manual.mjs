// Checks that a program which follows the released manual keeps working. The code of its pages and examples is compiled and
// run in an application, in the same way as that of the present manual.
import { ok } from "node:assert"
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { brotliDecompressSync } from "node:zlib"
import { distOf } from "../effect4/verify/applications.mjs"
import { runExamples, runPages, runTests } from "../effect4/verify/manual.mjs"
import { node } from "../effect4/verify/processes.mjs"
import { root } from "../package/manifest.mjs"
import { blocksOf, compilerFor, manualFor, pagesOf, writeManual } from "../samples.mjs"
import { differencesOf } from "../transcripts.mjs"
import { fixtures } from "./fixtures.mjs"

const commit = "5a818f3"

/**
 * The changes that a user of that manual must make. Each replaces `from` by `to` in its code. `changelog` is a part of the
 * line of CHANGELOG.md that asks for this.
 */
const upgradeSteps = [
  {
    changelog: "`Pbft.layer` requires `cluster`",
    from: /Pbft\.layer\(\{ node/g,
    to: `Pbft.layer({ cluster: "synod", node`
  },
  {
    changelog: "Under a lock, durable actors can only be read",
    from: /yield\* deliver\(task, result\)/g,
    to: "yield* DistributedLock.unfenced(deliver(task, result))"
  },
  {
    changelog: "Add `--strategy mixed` to pinned seeds",
    from: /simulate failure-detector --seeds 1\.\.5 --faults all$/gm,
    to: "$& --strategy mixed"
  },
  {
    changelog: "For the former model, set `durability: \"atomic\"`",
    from: /^ {2}nodes: \[broker, printer\],$/gm,
    to: "$&\n  durability: \"atomic\","
  },
  {
    // the report of a failure, which the page quotes
    changelog: "Failures show the states, messages and answers of a protocol",
    from: /^ {5}clients\[0\]\.asked: .*\n.*\n(.*history\.accepted.*\n)/gm,
    to: "$1     client 0 gets \"accepted\"\n"
  }
]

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

/** Returns the manual, and a project with its code that shares the packages of the application. */
const unpack = (application, version) => {
  const top = mkdtempSync(join(application, `manual-${commit}-`))
  for (const [path, text] of upgradedFiles()) {
    mkdirSync(dirname(join(top, path)), { recursive: true })
    writeFileSync(join(top, path), text)
  }
  const manual = manualFor(version, top)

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
