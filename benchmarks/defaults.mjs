// Measures what the safe defaults cost: keyed calls and workflows, also beside old keys, and three nodes with a secret.
// This checkout and another one take turns in short rounds. It fails if a median ratio is below 0.7.
// usage: node benchmarks/defaults.mjs OTHER_CHECKOUT [OLD_KEYS], after `npm run pack:effect4` in both, on Node.js 22
import { fork } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { freePorts } from "../scripts/effect4/verify/processes.mjs"

const rounds = 9
const roundMillis = 700
const warmUpMillis = 3_000

const root = fileURLToPath(new URL("..", import.meta.url))
const other = resolve(process.argv[2])
const oldKeys = Number(process.argv[3] ?? 1_000_000)

// the temporary folder may be in memory
mkdirSync(join(root, "build"), { recursive: true })
const folder = mkdtempSync(join(root, "build", "defaults-"))
let stores = 0
const newStore = () => join(folder, `${stores++}`)

const request = async (node, message) => {
  node.send(message)
  const [answer] = await once(node, "message")
  return answer
}

const start = async (checkout, options) => {
  const node = fork(new URL("defaults-node.mjs", import.meta.url), [checkout, JSON.stringify(options)])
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

const compare = async (name, workload, ours, theirs) => {
  for (const node of [ours, theirs]) await request(node, { workload, millis: warmUpMillis })
  const pairs = []
  for (let round = 0; round < rounds; round++) {
    const rates = new Map()
    for (const node of round % 2 === 0 ? [ours, theirs] : [theirs, ours]) {
      rates.set(node, await request(node, { workload, millis: roundMillis }))
    }
    pairs.push({ own: rates.get(ours), earlier: rates.get(theirs) })
  }
  const ratio = median(pairs.map(({ earlier, own }) => own / earlier))
  const rateOf = (side) => Math.round(median(pairs.map((pair) => pair[side])))
  console.log(`${name}: ${rateOf("own")} beside ${rateOf("earlier")} per second, ratio ${ratio.toFixed(2)}`)
  if (ratio < 0.7) process.exitCode = 1
}

const compareAlone = async (suffix, data) => {
  const nodes = [await start(root, { data }), await start(other, { data: newStore() })]
  await compare(`keyed calls${suffix}`, "keyed", ...nodes)
  await compare(`workflows${suffix}`, "workflow", ...nodes)
  await stop(nodes)
}

try {
  await compareAlone("", newStore())

  const ours = await threeNodes(root)
  const theirs = await threeNodes(other)
  await compare("calls on three nodes with a secret", "plain", ours[0], theirs[0])
  await stop([...ours, ...theirs])

  // the other checkout may forget old keys, so its store begins empty
  const data = newStore()
  const filler = await start(root, { data, lostAfter: "1 hour" })
  console.log(await request(filler, { oldKeys }))
  await stop([filler])
  await compareAlone(` beside ${oldKeys.toLocaleString("en")} old keys`, data)
} finally {
  rmSync(folder, { recursive: true, force: true })
}
