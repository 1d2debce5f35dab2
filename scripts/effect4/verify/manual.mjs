// Compiles the code of the guide as it stands there. Runs its first programs, and the examples that the package has.
import assert from "node:assert/strict"
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import process from "node:process"
import { root } from "../../package/manifest.mjs"
import { needsEffect3 } from "../examples.mjs"
import { guidePages } from "../guide.mjs"
import { freePorts, kill, node, run, start, until } from "./processes.mjs"

const blocksOf = (page, info = "ts", folder = root) =>
  Array.from(
    readFileSync(join(folder, page), "utf8").matchAll(new RegExp(`^\`\`\`${info}\n(.*?)^\`\`\``, "gms")),
    ([, code]) => code
  )

const isExample = (code) => code.startsWith("// examples/")

const checkTypes = (application, files, stricter = ["--exactOptionalPropertyTypes"]) =>
  node([
    join(root, "node_modules", "@typescript", "native", "bin", "tsc"),
    ..."--noEmit --strict --skipLibCheck --module NodeNext --types node".split(" "),
    ...stricter,
    ...files
  ], application)

/** These tests may run at a low priority beside others, where the default of vitest, 5 seconds, is too short. */
const runTests = (application, ...args) =>
  node(["node_modules/vitest/vitest.mjs", "run", "--testTimeout", "120000", ...args], application)

/** Runs the bank on three processes, and kills one. Returns the lowest and the highest balance that they logged. */
const runBank = async (application, data, ports) => {
  const names = ["a", "b", "c"]
  const SYNOD_PEERS = names.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join()
  const members = names.map((name) =>
    start(process.execPath, [join(application, "bank.ts")], data, {
      SYNOD_PEERS,
      SYNOD_ID: name,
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

/** Returns a file name and the code of each block of the installed guide. `scheduler` checks those that are files of examples/. */
const guideBlocks = (application) =>
  guidePages().flatMap((page) =>
    blocksOf(page, "ts(?: effect4)?", join(application, "node_modules", "synod"))
      .map((code, at) => [/^\/\/ (payout\S*)\n/.exec(code)?.[1] ?? `${basename(page, ".md")}-${at}.ts`, code])
  ).filter(([, code]) => !isExample(code))

/** Returns the example with which a page begins. */
const programOf = (page) => blocksOf(`docs/${page}.md`)[0]

/** On a busy machine, a node may log a warning after its program has printed the result. */
const lastPrinted = (output) =>
  output.trim().split("\n").findLast((line) => !/^(timestamp=|\[[\d:.]+\] |\s)/.test(line))

export const firstPages = async (applications) => {
  const ports = await freePorts(3)
  // each block of the README begins with the name of its file
  const readme = Object.fromEntries(blocksOf("README.md").map((code) => [/^\/\/ (\S+)/.exec(code)[1], code]))
  const { "bank.ts": durable, ...front } = readme
  const programs = {
    ...front,
    "readme.ts": durable,
    "account.ts": programOf("guide/getting-started"),
    "calls.ts": programOf("guide/durable-actors"),
    "events.ts": programOf("guide/events"),
    "bank.ts": programOf("operations/cluster"),
    "bank.test.ts": programOf("testing/simulation")
  }
  const blocks = guideBlocks(applications[4])
  for (const [name, code] of blocks) writeFileSync(join(applications[4], name), code)
  for (const application of Object.values(applications)) {
    for (const [name, code] of Object.entries(programs)) writeFileSync(join(application, name), code)
  }
  // `npm run docs:check` does this for Effect 3
  const files = ["readme.ts", ...Object.keys(front), ...blocks.map(([name]) => name)]
  await checkTypes(applications[4], files)
  await checkTypes(applications[4], files, [])
  assert.match(await runTests(applications[4], "payout.test.ts"), /Tests +2 passed/)

  // each edition continues with the data of the one before
  const data = join(applications[4], "run")
  mkdirSync(data)
  let [wallet, bank] = [0, 0]
  for (const application of [applications[4], applications[3]]) {
    const lastLine = async (name) =>
      lastPrinted(await run(process.execPath, [join(application, name)], data, { SYNOD_DATA: `data-${name}` }))
    assert.equal(await lastLine("actor.ts"), "2")
    assert.equal(await lastLine("readme.ts"), String(wallet += 5))
    assert.equal(await lastLine("account.ts"), String(wallet))
    assert.equal(await lastLine("calls.ts"), "[ 4, 4, 'sold out' ]")
    assert.equal(await lastLine("events.ts"), "1 hello")
    const [lowest, highest] = await runBank(application, data, ports)
    assert.ok(lowest > bank, `the balance was ${bank}, and is ${lowest} after a restart`)
    bank = highest
    assert.match(await runTests(application, "bank.test.ts", "app.test.ts"), /Tests +2 passed/)
  }
  return "ok"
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

/** Checks the types of a copy of the scheduler, and runs its test. */
export const scheduler = async (application) => {
  const folder = join(application, "scheduler")
  cpSync(join(application, "node_modules", "synod", "examples", "scheduler"), folder, { recursive: true })
  await checkTypes(folder, [
    "--ignoreConfig",
    "--allowImportingTsExtensions",
    "run.ts",
    "server.ts",
    "scheduler.test.ts"
  ])
  assert.match(await runTests(application, "--dir", folder), /Tests +1 passed/)
  return "ok"
}

/** A seed gives another run in each edition, so the seed and the schedule of a failure are left out. */
const withoutSeeds = (text) => text.replaceAll(/^ +\d+ ms .*\n/gm, "").replaceAll(/(?<=seed )\d+(, after.*)?/g, "N")

export const examples = async (application) => {
  // Node.js does not run TypeScript files in node_modules
  const folder = join(application, "examples")
  cpSync(join(application, "node_modules", "synod", "examples"), folder, { recursive: true })
  const programs = readdirSync(folder).filter((name) => name.endsWith(".ts"))
    .map((name) => [join(folder, name), readFileSync(join(folder, name), "utf8")])
    .filter(([, text]) => !needsEffect3(text))
  assert.ok(programs.length > 0, "the package has no examples")
  const failures = []
  const record = (error) => failures.push(error.message)
  const models = readdirSync(join(folder, "models")).map((name) => join(folder, "models", name))
  await checkTypes(application, [...programs.map(([file]) => file), ...models]).catch(record)
  for (const [file, text] of programs) {
    const expected = /\/\* prints\n(.*)\*\/\n$/s.exec(text)[1]
    await node([file], application).then((printed) => {
      if (withoutSeeds(printed) !== withoutSeeds(expected)) failures.push(`${file} printed\n${printed}`)
    }, record)
  }
  if (failures.length > 0) throw new Error(failures.join("\n"))
  return `${programs.length} programs`
}
