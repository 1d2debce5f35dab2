/** A bank of durable actors on three processes, which are killed, paused and restarted while they move money. */
import * as Effect from "effect/Effect"
import { buildSync } from "esbuild"
import { fork } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest"
import { freePort } from "../../../../benchmarks/harness/Ports.js"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { aliasesTo } from "../../../../scripts/package/manifest.mjs"
import { childFlags } from "../../../flags.js"
import { inSoak, isSoak, scaled } from "../../../scale.js"
import type { Settings } from "./bank.fixture.js"

const root = fileURLToPath(new URL("../../../../", import.meta.url))
const names = ["a", "b", "c"]
let folder: string

interface Report {
  readonly confirmed?: string
  readonly failed?: string
  readonly isResting?: boolean
  readonly ledgers?: ReadonlyArray<{ readonly balance: number; readonly deposits: ReadonlyArray<string> }> | undefined
}

const story = async (postgres?: number) => {
  const peers: Settings["peers"] = {}
  for (const name of names) peers[name] = { host: "127.0.0.1", port: await freePort() }
  const confirmed: Array<string> = []
  const failures: Array<string> = []
  const until = async (isDone: () => boolean) => {
    while (failures.length === 0 && !isDone()) await Effect.runPromise(Effect.sleep(20))
    expect(failures).toEqual([])
  }

  let lifetimes = 0
  const launch = (node: string) => {
    const settings = { node, lifetime: ++lifetimes, peers, directory: join(folder, node), postgres }
    const child = fork(join(folder, "main.js"), [JSON.stringify(settings)], { execArgv: childFlags })
    const one = { child, count: 0, hasEnded: false, latest: {} as Report }
    child.on("message", (report: Report) => {
      Object.assign(one.latest, report)
      if (report.failed !== undefined) failures.push(`${node}: ${report.failed}`)
      if (report.confirmed === undefined) return
      confirmed.push(report.confirmed)
      one.count++
    })
    child.on("exit", (code) => {
      one.hasEnded = true
      if (code) failures.push(`${node} has ended with the status ${code}`)
    })
    onTestFinished(() => void child.kill("SIGKILL"))
    return one
  }
  const nodes = names.map(launch)
  /** Waits until each node has had more answers than there are accounts. */
  const progress = (except?: number) => {
    const goals = nodes.map(({ count }) => count + 20)
    return until(() => nodes.every(({ count }, i) => i === except || count >= goals[i]!))
  }
  const rest = async (...all: typeof nodes) => {
    for (const { child } of all) child.send("rest")
    await until(() => all.every(({ latest }) => latest.isResting))
  }
  const replace = async (i: number) => {
    await until(() => nodes[i]!.hasEnded)
    await progress(i)
    nodes[i] = launch(names[i]!)
    await progress()
  }

  await progress()
  for (let round = 0; round < scaled(1); round++) {
    const [killed, paused, stopped] = [round % 3, (round + 1) % 3, (round + 2) % 3]
    nodes[killed]!.child.kill("SIGKILL")
    await replace(killed)
    nodes[paused]!.child.kill("SIGSTOP")
    await progress(paused)
    nodes[paused]!.child.kill("SIGCONT")
    await progress()
    for (const i of isSoak ? [0, 1, 2] : [stopped]) {
      await rest(nodes[i]!)
      nodes[i]!.child.send("stop")
      await replace(i)
    }
  }

  await rest(...nodes)
  const auditor = nodes[0]!
  await expect.poll(async () => {
    Object.assign(auditor.latest, { ledgers: undefined })
    auditor.child.send("audit")
    await until(() => auditor.latest.ledgers !== undefined)
    // money that is on its way between two accounts is missing until it arrives
    return auditor.latest.ledgers!.reduce((sum, { balance, deposits }) => sum + balance - 100 * deposits.length, 0)
  }, { timeout: 60_000 }).toBe(0)
  const deposits = auditor.latest.ledgers!.flatMap((ledger) => ledger.deposits)
  const distinct = new Set(deposits)
  expect(deposits.length).toBe(distinct.size)
  expect(confirmed.filter((id) => !distinct.has(id))).toEqual([])
}

describe("a bank on three processes keeps each cent", { concurrent: false }, () => {
  beforeAll(() => {
    folder = mkdtempSync(join(root, "build/bank-"))
    buildSync({
      absWorkingDir: root,
      entryPoints: [fileURLToPath(new URL("bank.fixture.ts", import.meta.url))],
      outfile: join(folder, "main.js"),
      bundle: true,
      platform: "node",
      format: "esm",
      target: "node26",
      alias: aliasesTo("./src"),
      external: ["fs-native-extensions", "pg", "lmdb"],
      banner: {
        js: `import { createRequire as requireOf } from "node:module"; const require = requireOf(import.meta.url);`
      },
      logLevel: "error"
    })
  })
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  it("on Raft", () => story())

  it.skipIf(binaries() === undefined).each(inSoak("PostgreSQL"))("on %s", async () => {
    const server = await start()
    onTestFinished(server.stop)
    await story(server.port)
  })
})
