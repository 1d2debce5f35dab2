/** Payouts on three processes with Raft on disk, which are killed and deployed while the provider has their requests. */
import * as Effect from "effect/Effect"
import { buildSync } from "esbuild"
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { fileURLToPath } from "node:url"
import { expect, it, onTestFinished } from "vitest"
import { aliasesTo } from "../../../scripts/package/manifest.mjs"
import { childFlags } from "../../flags.js"
import { sized } from "../../scale.js"
import { addresses } from "../actors/actor-node/live.js"
import type { Settings } from "./payouts.fixture.js"

const root = fileURLToPath(new URL("../../../", import.meta.url))
const names = ["a", "b", "c"]
const [count, kills] = [sized(60, 1_000), sized(2, 6)]
const ids = Array.from({ length: count }, (_, n) => `${n}`)
const isDeclined = (id) => id % 5 === 0

const sleep = (millis, signal?) => Effect.runPromise(Effect.sleep(millis), { signal })
const log = (text) => Effect.runSync(Effect.log(text))

const bundle = (outfile) =>
  buildSync({
    absWorkingDir: root,
    entryPoints: [fileURLToPath(new URL("payouts.fixture.ts", import.meta.url))],
    outfile,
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

/**
 * A provider that pays once for each idempotency key. A third of its webhooks come before its answer, a third soon after it, and
 * the rest when the test asks for them. It sends each twice.
 */
const startProvider = async (deliver) => {
  const provider = { url: "", ledger: new Map(), late: [], deliveries: [], beforeAnswer: (_node) => {} }
  const server = createServer(async (request, response) => {
    const order = await json(request).catch(() => undefined) // its sender may have been killed
    if (order === undefined) return
    const { id, node, token } = order
    const key = request.headers["idempotency-key"]
    if (!provider.ledger.has(key)) {
      provider.ledger.set(key, id)
      const send = () => deliver(id, { token, outcome: isDeclined(id) ? "declined" : "paid" })
      const webhook = () => provider.deliveries.push(send().then(send))
      if (id % 3 === 0) webhook()
      else if (id % 3 === 1) setTimeout(webhook, 400)
      else provider.late.push(webhook)
    }
    provider.beforeAnswer(node)
    setTimeout(() => response.end("accepted"), 200)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close().closeAllConnections())
  return Object.assign(provider, { url: `http://127.0.0.1:${server.address().port}` })
}

/** Works on 32 items at a time. */
const inLanes = async (items, f) => {
  const [results, queue] = [[], items.entries()]
  await Promise.all(Array.from({ length: 32 }, async () => {
    for (const [n, item] of queue) results[n] = await f(item)
  }))
  return results
}

it("payouts go through kills and a rolling deploy, and each is paid and booked exactly once", async () => {
  const folder = mkdtempSync(join(root, "build/payouts-"))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }))
  bundle(join(folder, "main.js"))
  const [peers, journal] = [await addresses(...names), join(folder, "begun.txt")]
  const nodes = {}
  const ending = new AbortController()
  onTestFinished(() => ending.abort())

  let turn = 0
  /** Repeats a call at the gateways of all nodes until one has answered. */
  const call = async (path, fields = {}) => {
    const { signal } = ending
    for (;; await sleep(100, signal)) {
      const { port } = nodes[names[turn++ % 3]]
      if (port === undefined) continue
      const request = { method: "POST", headers: { authorization: "Bearer test" }, body: JSON.stringify(fields) }
      const [status, text] = await fetch(`http://127.0.0.1:${port}/actors/${path}`, request)
        .then(async (answer) => [answer.status, await answer.text()]).catch(() => [503])
      if (status === 200) return JSON.parse(text)
      if (![429, 503, 504].includes(status)) throw new Error(`${path} has got ${status}: ${text}`)
    }
  }
  const provider = await startProvider((id, fields) => call(`Desk/${id}/Settled`, fields))

  const launch = async (id, release) => {
    const settings: Settings = { id, peers, data: join(folder, id), release, provider: provider.url, journal }
    const child = fork(join(folder, "main.js"), [JSON.stringify(settings)], { execArgv: childFlags, silent: true })
    onTestFinished(() => void child.kill("SIGKILL"))
    for (const output of [child.stdout, child.stderr]) output.on("data", (text) => log(`${id}: ${text}`))
    const node = nodes[id] = { child, port: undefined, exit: once(child, "exit") }
    const ended = node.exit.then(([code]) => Promise.reject(new Error(`${id} has ended with the status ${code}`)))
    node.port = (await Promise.race([once(child, "message"), ended]))[0]
  }
  const end = (id, signal) => {
    nodes[id].port = undefined
    nodes[id].child.kill(signal)
    return nodes[id].exit
  }
  /** Waits until the provider has paid, and does this before it answers. */
  const atRequest = (f) =>
    new Promise((resolve) => {
      provider.beforeAnswer = (node) => {
        provider.beforeAnswer = () => {}
        resolve(f(node))
      }
    })

  const kill = async (id) => {
    await end(id, "SIGKILL")
    await launch(id, 1)
  }
  const deploy = (id) => async () => {
    expect(await end(id, "SIGTERM")).toEqual([0, null])
    await launch(id, 2)
  }
  // the last wave meets only the second release
  const troubles = [...Array(kills).fill(kill), ...names.map(deploy), () => {}]

  await Promise.all(names.map((id) => launch(id, 1)))
  for (const [n, trouble] of troubles.entries()) {
    const wave = ids.filter((id) => Math.floor(id * troubles.length / count) === n)
    await Promise.all([atRequest(trouble), inLanes(wave, (id) => call(`Desk/${id}/Order`))])
  }
  await expect.poll(() => new Set(provider.ledger.values()).size, { timeout: 120_000 }).toBe(count)
  await inLanes(provider.late, (webhook) => provider.deliveries[webhook() - 1])
  const results = await inLanes(ids, async (id) => {
    for (;; await sleep(200)) {
      const result = await call(`Desk/${id}/Result`)
      if (result !== "open") return result
    }
  })
  await Promise.all(provider.deliveries)

  expect([...provider.ledger.values()].toSorted()).toEqual(ids.toSorted())
  expect(results.map((text) => text.split(" ")[0])).toEqual(ids.map((id) => isDeclined(id) ? "declined" : "paid"))
  expect(new Set(results)).toEqual(new Set(["declined", "paid by version 1", "paid by version 2"]))
  const bookings = (id) =>
    ["hold", "fee", ...isDeclined(id) ? ["refund"] : results[id].endsWith("2") ? ["settle", "bonus"] : ["settle"]]
      .map((what) => `${what} ${id}`)
  const lines = await inLanes(ids.slice(0, 16), (wallet) => call(`Wallet/${wallet}/Lines`))
  expect(lines.flat().toSorted()).toEqual(ids.flatMap(bookings).toSorted())

  const begun = readFileSync(journal, "utf8").trim().split("\n")
  const again = begun.filter((line, n) => begun.indexOf(line) < n)
  log(`${count} payouts: ${new Set(begun).size} activities, and ${again.length} further beginnings: ${again}`)
  // each kill has cut off an activity that had booked its fee and had been paid
  expect(again.filter((line) => line.startsWith("send")).length).toBeGreaterThanOrEqual(kills)
}, sized(180_000, 900_000))
