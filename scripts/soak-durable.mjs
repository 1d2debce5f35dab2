// Runs keyed transfers on three processes for a while, with a `keyLifetime` of one minute. It prints memory, store size and
// latency for each minute, and checks that they stay level and that each transfer has had its effect once.
// usage: node scripts/soak-durable.mjs consensus|disk|POSTGRES_URL [MINUTES] [TRANSFERS_PER_SECOND]
// It needs a build. A database must have no schema synod_actors.
import { Effect, Layer, ManagedRuntime, Redacted, Schema } from "effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { Actor, ActorStore, DurableActor, DurableActors, Network, Raft, Storage } from "../dist/index.js"

const [kind = "consensus", minutes = "15", rate = "150"] = process.argv.slice(2)
const pause = (millis) => Effect.runPromise(Effect.sleep(millis))
const nodes = ["a", "b", "c"]
const accounts = 200
const tables = ["actors", "answers", "counters", "expiry", "keys", "outbox"]

class Deposit extends Actor.Message("Deposit") {}
class Transfer extends Actor.Request("Transfer", { payload: { to: Schema.String }, success: Schema.Int }) {}
class Read extends Actor.Request("Read", { success: Schema.Tuple([Schema.Int, Schema.Int]) }) {}

const Account = DurableActor.make("Account", {
  messages: [Deposit, Transfer, Read],
  state: Schema.Tuple([Schema.Int, Schema.Int]),
  initial: () => [0, 0]
}).on((self) => ({
  Deposit: ([paid, received]) => [paid, received + 1],
  Transfer: ([paid, received], { to }) => {
    self.send(Account, to, new Deposit())
    return Actor.reply(paid + 1, [paid + 1, received])
  },
  Read: (state) => Actor.reply(state, state)
}))

const storeOf = async (node, directory) => {
  if (kind.includes("://")) {
    const { layerConnect } = await import("../dist/durable/PostgresActorStore.js")
    return layerConnect({ url: Redacted.make(kind) }, { node })
  }
  const store = kind === "disk" ? (await import("../dist/durable/DiskActorStore.js")).layer : ActorStore.layerConsensus
  return store.pipe(Layer.provide(Raft.layer({ node, nodes })), Layer.provide(Storage.layerFile({ directory })))
}

/** Adds up the keys and values of all rows. */
const sizeOf = (store) =>
  Effect.gen(function*() {
    let bytes = 0
    for (const table of tables) {
      for (let partition = 0; partition < store.partitions; partition++) {
        for (let after = ""; after !== undefined;) {
          const [{ hasMore, rows }] = yield* store.scan([{ table, partition, after, before: undefined, limit: 1_000 }])
          for (const [key, value] of rows) bytes += key.length + value.length
          after = hasMore ? rows.at(-1)[0] : undefined
        }
      }
    }
    return bytes
  })

const host = async ({ directory, node, peers }) => {
  const network = Network.layerTcp({
    cluster: "soak",
    secret: "soak-0123456789abcdef",
    node,
    listen: peers[node],
    peers
  })
  const runtime = ManagedRuntime.make(
    DurableActors.layer([Account], { keyLifetime: "1 minute" }).pipe(
      Layer.provideMerge(await storeOf(node, directory)),
      Layer.provide(network)
    )
  )
  const ask = (id, request, options) =>
    runtime.runPromise(Effect.flatMap(DurableActor.ref(Account, `${id}`), DurableActor.ask(request, options)))
  await runtime.runPromise(DurableActors.ready)
  let [count, latencies] = [0, []]
  const open = new Set()
  const transfer = async (n) => {
    const [request, key] = [new Transfer({ to: `${(7 * n) % accounts}` }), `${node} ${n}`]
    const begin = performance.now()
    const attempt = () => ask(n % accounts, request, { key }).catch(() => pause(100).then(attempt))
    await attempt()
    latencies.push(performance.now() - begin)
    if (n % 10 === 0) await attempt()
  }
  const begin = performance.now()
  for (let minute = 1; minute <= Number(minutes); minute++) {
    while (performance.now() - begin < minute * 60_000) {
      while (count < (performance.now() - begin) / 1_000 * Number(rate) / nodes.length && open.size < 1_000) {
        const done = transfer(count++).then(() => open.delete(done))
        open.add(done)
      }
      await pause(20)
    }
    const sorted = latencies.toSorted((x, y) => x - y)
    const bytes = node === "a" ? await runtime.runPromise(Effect.flatMap(ActorStore.ActorStore, sizeOf)) : 0
    globalThis.gc()
    const { external, heapUsed } = process.memoryUsage()
    const [median, p99] = [0.5, 0.99].map((share) => sorted[Math.floor(share * sorted.length)])
    process.send({ minute, memory: heapUsed + external, bytes, median, p99 })
    latencies = []
  }
  await Promise.all(open)
  process.send({ count })
  await once(process, "message")
  process.send({ states: await Promise.all(Array.from({ length: accounts }, (_, id) => ask(id, new Read()))) })
}

const freePort = async () => {
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const { port } = server.address()
  await once(server.close(), "close")
  return port
}

const main = async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-soak-"))
  const peers = {}
  for (const node of nodes) peers[node] = { host: "127.0.0.1", port: await freePort() }
  const children = nodes.map((node) =>
    fork(fileURLToPath(import.meta.url), process.argv.slice(2), {
      execArgv: ["--expose-gc"],
      env: { ...process.env, SOAK_HOST: JSON.stringify({ node, peers, directory: join(folder, node) }) }
    })
  )
  process.on("exit", () => {
    for (const child of children) child.kill("SIGKILL")
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  })
  process.on("SIGINT", () => process.exit(130))
  const reports = []
  for (const child of children) child.on("message", (report) => reports.push(report)).on("exit", () => process.exit(1))
  const all = async (has) => {
    while (reports.filter(has).length < nodes.length) await pause(200)
    return reports.filter(has)
  }
  const lines = []
  for (let minute = 1; minute <= Number(minutes); minute++) {
    const parts = await all((report) => report.minute === minute)
    const most = (name, unit) => Number((Math.max(...parts.map((part) => part[name])) / unit).toFixed(1))
    const line = { memoryMiB: most("memory", 2 ** 20), storeKiB: most("bytes", 1_024), medianMs: most("median", 1) }
    lines.push(line)
    console.log(JSON.stringify({ minute, ...line, p99Ms: most("p99", 1) }))
  }
  const count = (await all((report) => "count" in report)).reduce((sum, report) => sum + report.count, 0)
  await pause(5_000)
  children[0].send("read")
  const [{ states }] = await once(children[0], "message")
  const [paid, received] = [0, 1].map((i) => states.reduce((sum, state) => sum + state[i], 0))
  // the first two minutes fill the store with keys
  const third = Math.max(1, Math.floor((lines.length - 2) / 3))
  const mean = (some, name) => some.reduce((sum, line) => sum + line[name], 0) / some.length
  const growth = Object.fromEntries(
    Object.keys(lines[0]).map((name) => [name, mean(lines.slice(-third), name) / mean(lines.slice(2, 2 + third), name)])
  )
  console.log(JSON.stringify({ count, paid, received, growth }))
  process.exit(paid === count && received === count && !(growth.memoryMiB > 1.2 || growth.storeKiB > 1.2) ? 0 : 1)
}

await (process.env.SOAK_HOST === undefined ? main() : host(JSON.parse(process.env.SOAK_HOST)))
