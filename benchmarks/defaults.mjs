// Compares this checkout with another version of Synod. They take turns in short rounds. It fails if a median ratio is
// below its floor, which by default is 0.7 for durable actors, and 0.8 for puts, locks and plain actors.
// usage: node benchmarks/defaults.mjs OTHER [--floor RATIO] [OLD_KEYS] [ROW...], after `npm run build`
// OTHER is a tarball or a built checkout. The rows are plain, keyed, task, workflow, secret, old-keys, put, lock,
// messages, asks, ring-method, ring-untraced, ring-gen, ring-fn, propose and propose-array. Without any, all run.
// ring-fn does not use OTHER: it compares actors with loops on Effect's Queue.
import { fork } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import { freePorts } from "../scripts/support/processes.mjs"
import { copyPackage } from "./harness/earlier.ts"

const rounds = 9
const roundMillis = 700
// each call of Effect.gen leaves garbage in the old generation, and a round must span several of its collections
const longRoundMillis = 3_000
const warmUpMillis = 3_000

const root = fileURLToPath(new URL("..", import.meta.url))
const { positionals: [source, ...words], values } = parseArgs({
  options: { floor: { type: "string" } },
  allowPositionals: true
})
if (source === undefined) throw new Error("name a tarball of Synod, or another built checkout")
const givenFloor = values.floor === undefined ? undefined : Number(values.floor)
if (Number.isNaN(givenFloor)) throw new Error(`--floor takes a ratio such as 0.9, and not ${values.floor}`)
const isCount = (text) => /^\d/.test(text)
const oldKeys = Number(words.find(isCount) ?? 1_000_000)
const chosen = words.filter((text) => !isCount(text))

// the temporary folder may be in memory
mkdirSync(join(root, "build"), { recursive: true })
const folder = mkdtempSync(join(root, "build", "defaults-"))
const other = join(folder, "package")
let stores = 0
const newStore = () => join(folder, `${stores++}`)

const request = async (node, message) => {
  node.send(message)
  const [answer] = await once(node, "message")
  return answer
}

const start = async (checkout, options, script = "defaults-node.mjs") => {
  const node = fork(new URL(script, import.meta.url), [checkout, JSON.stringify(options)])
  node.on("exit", (code) => code === 0 || process.exit(2))
  await once(node, "message")
  return node
}

const stop = (nodes) => Promise.all(nodes.map((node) => node.disconnect() ?? once(node, "exit")))

const threeNodes = async (checkout) => {
  const ports = await freePorts(3)
  const ids = ["a", "b", "c"]
  const peers = Object.fromEntries(ids.map((id, i) => [id, `127.0.0.1:${ports[i]}`]))
  const secret = randomBytes(32).toString("hex")
  return Promise.all(ids.map((id) => start(checkout, { id, peers, secret, data: newStore() })))
}

const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1]

const compare = async (name, workload, ours, theirs, floor = 0.7) => {
  const millis = workload === "ring-gen" ? longRoundMillis : roundMillis
  for (const node of [ours, theirs]) await request(node, { workload, millis: warmUpMillis })
  const pairs = []
  for (let round = 0; round < rounds; round++) {
    const rates = new Map()
    for (const node of round % 2 === 0 ? [ours, theirs] : [theirs, ours]) {
      rates.set(node, await request(node, { workload, millis }))
    }
    pairs.push({ own: rates.get(ours), earlier: rates.get(theirs) })
  }
  const ratio = median(pairs.map(({ earlier, own }) => own.rate / earlier.rate))
  const cpuRatio = median(pairs.map(({ earlier, own }) => earlier.cpuMicros / own.cpuMicros))
  const rateOf = (side) => Math.round(median(pairs.map((pair) => pair[side].rate)))
  console.log(
    `${name}: ${rateOf("own")} beside ${rateOf("earlier")} per second, ratio ${ratio.toFixed(2)}` +
      (Number.isNaN(cpuRatio) ? "" : ` (by processor time ${cpuRatio.toFixed(2)})`)
  )
  if (ratio < (givenFloor ?? floor)) process.exitCode = 1
}

const durableRows = { plain: "durable asks", keyed: "keyed calls", task: "tasks", workflow: "workflows" }

const compareAlone = async (workloads, suffix, data) => {
  const nodes = [await start(root, { data }), await start(other, { data: newStore() })]
  for (const workload of workloads) await compare(durableRows[workload] + suffix, workload, ...nodes)
  await stop(nodes)
}

const compareWithSecret = async () => {
  const ours = await threeNodes(root)
  const theirs = await threeNodes(other)
  await compare("calls on three nodes with a secret", "plain", ours[0], theirs[0])
  await stop([...ours, ...theirs])
}

/** The other checkout may forget old keys, so its store begins empty. */
const compareBesideOldKeys = async () => {
  const data = newStore()
  const filler = await start(root, { data, lostAfter: "1 hour" })
  console.log(await request(filler, { oldKeys }))
  await stop([filler])
  await compareAlone(["keyed", "workflow"], ` beside ${oldKeys.toLocaleString("en")} old keys`, data)
}

const startService = (checkout, workload) => start(checkout, { data: newStore(), workload }, "defaults-services.mjs")

const compareService = async (name, workload) => {
  const nodes = await Promise.all([root, other].map((checkout) => startService(checkout, workload)))
  // the digests of a user's machine cost one more sync, so its rows have no floor
  await compare(name, workload, ...nodes, workload.startsWith("propose") ? 0 : 0.8)
  await stop(nodes)
}

const compareWithQueues = async () => {
  const nodes = await Promise.all(["ring-fn", "ring-fn-queue"].map((workload) => startService(root, workload)))
  await compare("hops with Effect.fn, beside loops on Effect's Queue", "ring-fn", ...nodes, 0)
  await stop(nodes)
}

const rows = {
  plain: () => compareAlone(["plain"], "", newStore()),
  keyed: () => compareAlone(["keyed"], "", newStore()),
  task: () => compareAlone(["task"], "", newStore()),
  workflow: () => compareAlone(["workflow"], "", newStore()),
  secret: compareWithSecret,
  "old-keys": compareBesideOldKeys,
  put: () => compareService("puts of KeyValue", "put"),
  lock: () => compareService("uncontended locks with their releases", "lock"),
  messages: () => compareService("messages between plain actors", "messages"),
  asks: () => compareService("asks of plain actors", "asks"),
  "ring-method": () => compareService("hops with generator methods", "ring-method"),
  "ring-untraced": () => compareService("hops with Effect.fnUntraced", "ring-untraced"),
  "ring-gen": () => compareService("hops with Effect.gen", "ring-gen"),
  "ring-fn": compareWithQueues,
  propose: () => compareService("commands of a machine with a small state", "propose"),
  "propose-array": () => compareService("commands of a machine with an array of 1,000 items", "propose-array")
}

try {
  const unknown = chosen.find((row) => !Object.hasOwn(rows, row))
  if (unknown !== undefined) throw new Error(`there is no row ${unknown}: choose from ${Object.keys(rows).join(", ")}`)
  copyPackage(source, other)
  for (const row of chosen.length > 0 ? chosen : Object.keys(rows)) await rows[row]()
} finally {
  rmSync(folder, { recursive: true, force: true })
}
