// Runs the first programs and the tests of a manual, and the projects in examples. scripts/docs.mjs checks their types.
// scripts/released/manual.mjs runs the manual of a release with the same functions.
import assert from "node:assert/strict"
import { cpSync, mkdtempSync, readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { Client } from "pg"
import { pagesOf, samplesOf, writeSamples } from "../samples.mjs"
import { distOf } from "../support/applications.mjs"
import { loadPostgres } from "../support/postgres.mjs"
import { freePorts, kill, node, run, start, until } from "../support/processes.mjs"

/** These tests may run at a low priority beside others, where the default of vitest, 5 seconds, is too short. */
export const runTests = (application, ...args) =>
  node(["node_modules/vitest/vitest.mjs", "run", "--testTimeout", "120000", ...args], application)

/** Runs the bank on three processes, and kills one. Returns the lowest and the highest balance that they logged. */
const runBank = async (application, data, ports) => {
  const names = ["a", "b", "c"]
  const SYNOD_PEERS = names.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join()
  const program = join(application, "member.ts")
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
export const isTest = ({ code, kind }) => kind === "ts" && /^(it|test|describe)\b/m.test(code)

/** Writes the code of the pages of a manual into an application. Returns the names of the tests. */
const writePages = (application, manual) => {
  const samples = samplesOf(manual, pagesOf(manual))
  const firstOf = (name, page) => ({ name, code: samplesOf(manual, [`docs/${page}.md`])[0].code })
  writeSamples(application, samples)
  writeSamples(application, [
    firstOf("account", "guide/getting-started"),
    firstOf("calls", "guide/durable-actors"),
    firstOf("events", "guide/events"),
    firstOf("member", "operations/cluster")
  ])
  const tests = samples.filter(isTest).map(({ code, name }) => ({ code, name: `${name}.test` }))
  return writeSamples(application, tests)
}

/** On a busy machine, a node may log a warning after its program has printed the result. */
export const lastPrinted = (output) =>
  output.trim().split("\n").findLast((line) => !/^(timestamp=|\[[\d:.]+\] |\s)/.test(line))

/** Gives the processes that `use` starts a database with the tables of the page on an existing application. */
const withDatabase = async (manual, use) => {
  const server = await (await loadPostgres()).start()
  try {
    process.env.DATABASE_URL = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
    const client = new Client(process.env.DATABASE_URL)
    await client.connect()
    const page = readFileSync(join(manual, "docs/guide/your-application.md"), "utf8")
    await client.query(/^```sql\n([^`]*)/m.exec(page)[1])
    await client.end()
    return await use()
  } finally {
    delete process.env.DATABASE_URL
    server.stop()
  }
}

/** Runs the first programs twice on the same data, and then the tests of the pages. */
export const runPages = async (application, manual) => {
  const tests = writePages(application, manual)
  const ports = await freePorts(3)
  const data = mkdtempSync(join(application, "run-"))
  const lastLine = async (name) =>
    lastPrinted(await run(process.execPath, [join(application, name)], data, { SYNOD_DATA: `data-${name}` }))

  const [, promised] = /\/\/ (\d+)\s*$/.exec(readFileSync(join(application, "actor.ts"), "utf8"))
  assert.equal(await lastLine("actor.ts"), promised)
  assert.equal(await lastLine("calls.ts"), "[ 4, 4, 'sold out' ]")
  assert.equal(await lastLine("events.ts"), "1 hello")
  let bank = 0
  for (const wallet of ["5", "10"]) {
    assert.equal(await lastLine("bank.ts"), wallet)
    assert.equal(await lastLine("account.ts"), wallet)
    const [lowest, highest] = await runBank(application, data, ports)
    assert.ok(lowest > bank, `the balance was ${bank}, and is ${lowest} after a restart`)
    bank = highest
  }

  const output = await withDatabase(manual, () => runTests(application, ...tests))
  assert.match(output, new RegExp(`Test Files +${tests.length} passed`))
  return `the first programs and ${tests.length} tests`
}

/** Node.js does not run TypeScript files in node_modules. */
const copyOfExample = (application, name) => {
  const folder = join(application, name)
  cpSync(join(application, "node_modules", "synod", "examples", name), folder, { recursive: true })
  return folder
}

/** Loads a copy of the shop as plain Node.js does, checks it under faults, and audits a sale on three processes. */
export const shop = async (application) => {
  const folder = copyOfExample(application, "shop")
  await node(["--import", "./access.ts", "payments.ts"], folder)
  const command = join(distOf(application), "cli", "main.js")
  await node([command, "check", "check.ts"], folder)
  const report = JSON.parse(await node([command, "demo", "shop", "--json", "--customers", "30"], folder))
  assert.ok(report.paid > 0, "the shop has sold nothing")
  return `${report.paid} of ${report.orders} orders paid, ${report.refunded} refunded`
}

/** Runs the test of a copy of the scheduler. */
export const scheduler = async (application) => {
  assert.match(await runTests(application, "--dir", copyOfExample(application, "scheduler")), /Tests +1 passed/)
}
