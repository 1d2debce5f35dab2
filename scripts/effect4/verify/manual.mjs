// Compiles the code of the pages as the repository prints it, in an empty project with the newest Effect 4. Runs their
// tests and first programs in both editions, and the examples that the package has.
// scripts/released/manual.mjs runs the manual of a release with the same functions.
import { buildSync } from "esbuild"
import assert from "node:assert/strict"
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import process from "node:process"
import { Client } from "pg"
import { pagesOnEffect3 } from "../../package/effect3.mjs"
import { root } from "../../package/manifest.mjs"
import { examplesOf, manualFor, pagesOf, samplesOf, writeSamples } from "../../samples.mjs"
import { readJson } from "../stage.mjs"
import { loadPostgres } from "./postgres.mjs"
import { freePorts, kill, node, run, start, until } from "./processes.mjs"

/** Returns a project beside an application. It has the same Synod, and the newest Effect that this Synod accepts. */
const withNewestEffect = async (application) => {
  const folder = `${application}-newest`
  if (existsSync(join(folder, "package-lock.json"))) return folder
  const { peerDependencies: peers } = readJson(join(application, "node_modules", "synod", "package.json"))
  const { synod, "@types/node": types } = readJson(join(application, "package.json")).dependencies
  const ranges = ["effect", "@effect/vitest", "vitest"].map((name) => [name, peers[name]])
  const dependencies = { synod, "@types/node": types, ...Object.fromEntries(ranges) }
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", private: true, dependencies }))
  await run("npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund"], folder, process.env)
  return folder
}

const checkTypes = (application, files, stricter = ["--exactOptionalPropertyTypes"]) =>
  node([
    join(root, "node_modules", "@typescript", "native", "bin", "tsc"),
    ..."--noEmit --strict --skipLibCheck --module NodeNext --types node".split(" "),
    ...stricter,
    ...files
  ], application)

/** These tests may run at a low priority beside others, where the default of vitest, 5 seconds, is too short. */
export const runTests = (application, ...args) =>
  node(["node_modules/vitest/vitest.mjs", "run", "--testTimeout", "120000", ...args], application)

/** Returns the path of a program, or of its compiled form if this Node.js cannot run TypeScript. */
const runnable = (file) => {
  if (process.features.typescript) return file
  const outfile = `${file}.mjs`
  buildSync({ entryPoints: [file], outfile, bundle: true, platform: "node", format: "esm", packages: "external" })
  return outfile
}

/** Runs the bank on three processes, and kills one. Returns the lowest and the highest balance that they logged. */
const runBank = async (application, data, ports) => {
  const names = ["a", "b", "c"]
  const SYNOD_PEERS = names.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join()
  const program = runnable(join(application, "member.ts"))
  const members = names.map((name) =>
    start(process.execPath, [program], data, {
      SYNOD_PEERS,
      SYNOD_ID: name,
      XDG_STATE_HOME: data,
      SYNOD_DATA: `data-${name}`
    })
  )
  const balances = (some) =>
    some.flatMap(({ output }) => Array.from(output.matchAll(/ann has (\d+)/g), ([, n]) => Number(n)))
  await until("a balance from each process", members, () => members.every((one) => balances([one]).length > 0))
  await kill(members[0])
  const [others, before] = [members.slice(1), Math.max(...balances(members))]
  await until("deposits after a kill", others, () => Math.max(...balances(others)) > before + 2)
  await Promise.all(others.map(kill))
  const all = balances(members)
  assert.equal(new Set(all).size, all.length, `two deposits had the same balance: ${all}`)
  return [Math.min(...all), Math.max(...all)]
}

/** A `diff` plants a bug in a test, so only a whole block counts. */
const isTest = ({ code, kind }) => kind === "ts" && /^(it|test|describe)\b/m.test(code)

/** Writes the code of the pages of a manual into an application. Returns the names of the files, and of the tests. */
const writePages = (application, manual) => {
  const samples = samplesOf(manual.folder, pagesOf(manual).filter((page) => !pagesOnEffect3.includes(page)))
  const firstOf = (name, page) => ({ name, code: samplesOf(manual.folder, [`docs/${page}.md`])[0].code })
  const files = writeSamples(application, samples)
  writeSamples(application, [
    firstOf("account", "guide/getting-started"),
    firstOf("calls", "guide/durable-actors"),
    firstOf("events", "guide/events"),
    firstOf("member", "operations/cluster")
  ])
  const tests = samples.filter(isTest).map(({ code, name }) => ({ code, name: `${name}.test` }))
  return { files, tests: writeSamples(application, tests) }
}

/** On a busy machine, a node may log a warning after its program has printed the result. */
const lastPrinted = (output) =>
  output.trim().split("\n").findLast((line) => !/^(timestamp=|\[[\d:.]+\] |\s)/.test(line))

/** Gives the processes that `use` starts a database with the tables of the page on an existing application. */
const withDatabase = async (manual, use) => {
  const server = await (await loadPostgres()).start()
  try {
    process.env.DATABASE_URL = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
    const client = new Client(process.env.DATABASE_URL)
    await client.connect()
    const page = readFileSync(join(manual.folder, "docs/guide/your-application.md"), "utf8")
    await client.query(/^```sql\n([^`]*)/m.exec(page)[1])
    await client.end()
    return await use()
  } finally {
    delete process.env.DATABASE_URL
    server.stop()
  }
}

/** Runs the first programs and the tests of each manual in its application. Each continues with the data of the one before. */
export const runPages = async (editions) => {
  const ports = await freePorts(3)
  const data = mkdtempSync(join(editions[0].application, "run-"))
  let [wallet, bank] = [0, 0]
  for (const { application, manual } of editions) {
    const { tests } = writePages(application, manual)
    const lastLine = async (name) => {
      const program = runnable(join(application, name))
      return lastPrinted(await run(process.execPath, [program], data, { SYNOD_DATA: `data-${name}` }))
    }
    assert.equal(await lastLine("actor.ts"), "2")
    assert.equal(await lastLine("bank.ts"), String(wallet += 5))
    assert.equal(await lastLine("account.ts"), String(wallet))
    assert.equal(await lastLine("calls.ts"), "[ 4, 4, 'sold out' ]")
    assert.equal(await lastLine("events.ts"), "1 hello")
    const [lowest, highest] = await runBank(application, data, ports)
    assert.ok(lowest > bank, `the balance was ${bank}, and is ${lowest} after a restart`)
    bank = highest
    const output = await withDatabase(manual, () => runTests(application, ...tests))
    assert.match(output, new RegExp(`Test Files +${tests.length} passed`))
  }
}

export const firstPages = async (applications) => {
  const newest = await withNewestEffect(applications[4])
  const editions = [
    { application: newest, manual: manualFor(4) },
    { application: applications[3], manual: manualFor(3) }
  ]
  const [{ files, tests }, translation] = editions.map(({ application, manual }) => writePages(application, manual))
  assert.equal(translation.tests.length, tests.length)
  // `npm run docs:check` compiles the translation
  await checkTypes(newest, files, [])
  await runPages(editions)

  const { version } = readJson(join(newest, "node_modules", "effect", "package.json"))
  return `${files.length} blocks on Effect ${version}, ${tests.length} of them tests`
}

/** Checks the types of a copy of the shop, loads it as plain Node.js does, checks it, and audits a sale on three processes. */
export const shop = async (application, isSoak) => {
  const [installed, folder] = [join(application, "node_modules", "synod"), join(application, "shop")]
  cpSync(join(installed, "examples", "shop"), folder, { recursive: true })
  await checkTypes(folder, ["--allowImportingTsExtensions", "server.ts", "page.ts", "check.ts", "demo/customers.ts"])
  await node(["--import", "./access.ts", "payments.ts"], folder)
  const command = join(installed, "dist", "cli", "main.js")
  // the stage `commands` searches the faults of the shop on Effect 3
  await node([command, "check", "check.ts", ...isSoak ? [] : ["--max-faults", "0"]], folder)
  const report = JSON.parse(await node([command, "demo", "shop", "--json", "--customers", "30"], folder))
  assert.ok(report.paid > 0, "the shop has sold nothing")
  return `${report.paid} of ${report.orders} orders paid, ${report.refunded} refunded`
}

/** Checks the types of a copy of the scheduler on the newest Effect, and runs its test. */
export const scheduler = async (installed) => {
  const application = await withNewestEffect(installed)
  const folder = join(application, "scheduler")
  cpSync(join(application, "node_modules", "synod", "examples", "scheduler"), folder, { recursive: true })
  await checkTypes(
    folder,
    ["--ignoreConfig", "--allowImportingTsExtensions", "run.ts", "server.ts", "scheduler.test.ts"],
    []
  )
  assert.match(await runTests(application, "--dir", folder), /Tests +1 passed/)
  return "ok"
}

/** The examples show the runs of Effect 3. A seed gives another run on Effect 4, so this leaves out seeds and schedules. */
const withoutSeeds = (text) => text.replaceAll(/^ +\d+ ms .*\n/gm, "").replaceAll(/(?<=seed )\d+(, after.*)?/g, "N")

/** Runs each example that ends with what it prints. The application has the folder `examples` of a manual. */
export const runExamples = async (application, version) => {
  const programs = examplesOf({ folder: application, version }).filter((file) => dirname(file) === "examples")
  assert.ok(programs.length > 0, "there are no examples")
  const comparable = version === 3 ? String : withoutSeeds
  const failures = []
  for (const program of programs) {
    const file = join(application, program)
    const expected = /\/\* prints\n(.*)\*\/\n$/s.exec(readFileSync(file, "utf8"))[1]
    await node([runnable(file)], application).then((printed) => {
      if (comparable(printed) !== comparable(expected)) failures.push(`${file} printed\n${printed}`)
    }, (error) => failures.push(error.message))
  }
  if (failures.length > 0) throw new Error(failures.join("\n"))
  return `${programs.length} programs`
}

export const examples = async (application) => {
  // Node.js does not run TypeScript files in node_modules
  cpSync(join(application, "node_modules", "synod", "examples"), join(application, "examples"), { recursive: true })
  const files = examplesOf({ folder: application, version: 4 })
  await checkTypes(application, files.filter((file) => ["examples", "examples/models"].includes(dirname(file))))
  return runExamples(application, 4)
}
