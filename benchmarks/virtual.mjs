// Compares virtual actors with plain refs and with the entities of effect/cluster. They take turns in short rounds, and a
// rate counts the CPU time of both processes. It also measures the heap of idle virtual actors, and the time from a SIGKILL
// until all ids answer. It fails if a figure misses its bound.
// usage: node benchmarks/virtual.mjs [rates] [heap] [failover], after `npm run build`. Without a part, all run.
import { Effect, Layer, ManagedRuntime, Option, References, Schema } from "effect"
import { fork } from "node:child_process"
import { randomBytes, randomInt } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { Actor, ActorNode, ActorRef, ActorStore, ActorSystem, Network, VirtualActor } from "../dist/index.js"
import { loadPostgres } from "../scripts/support/postgres.mjs"
import { freePorts } from "../scripts/support/processes.mjs"

const ids = Array.from({ length: 1_024 }, (_, i) => `player-${i}`)
const senders = 64
const rounds = 7
const roundMillis = 300
const warmUpMillis = 1_500
const idleActors = 300_000
const idleMillis = 32_000
const kills = 3

const bounds = { cluster: 5, plain: 0.5, heapBytes: 3_000, failoverMillis: 4_000 }

const sleep = (millis) => Effect.runPromise(Effect.sleep(millis))

// ---- the processes that are measured

class Add extends Actor.Message("Add", { by: Schema.Int }) {}
class Sum extends Actor.Request("Sum", { payload: { by: Schema.Int }, success: Schema.Int }) {}
class Where
  extends Actor.Request("Where", { success: Schema.Struct({ pid: Schema.Int, activation: Schema.String }) })
{}

let handled = 0
const add = (sum, by) => {
  handled++
  return sum + by
}
const parts = { messages: [Add, Sum], initial: () => 0 }
const handlers = { Add: (sum, { by }) => add(sum, by), Sum: (sum, { by }) => Actor.reply(sum, add(sum, by)) }
const Counter = VirtualActor.make("Counter", { ...parts, sleepAfter: "1 hour" }).on(handlers)

const Generated = VirtualActor.make("Generated", {
  ...parts,
  initial: () => Effect.sync(() => 0),
  sleepAfter: "1 hour"
}).on({
  *Add(sum, { by }) {
    return add(sum, yield* Effect.succeed(by))
  },
  *Sum(sum, { by }) {
    return Actor.reply(sum, add(sum, yield* Effect.succeed(by)))
  }
})

const runtimeOf = (layer, logLevel = "Warn") =>
  ManagedRuntime.make(Layer.provideMerge(layer, Layer.succeed(References.MinimumLogLevel, logLevel)))
const host = "127.0.0.1"

/** A workload has an ask and a tell for the id with a given number. */
const throughRefs = (refs) => ({
  ask: (i) => ActorRef.ask(refs[i], new Sum({ by: 1 }), { timeout: 60_000 }),
  tell: (i) => ActorRef.tell(refs[i], new Add({ by: 1 }))
})

/** Each library starts a host, or a caller that has no actors. */
const libraries = {
  async virtual({ data, isHost, ports, secret }) {
    // on a busy machine, the lease must outlast the turns of the others
    const shared = { peers: { host: `${host}:${ports[0]}` }, secret, lostAfter: "20 seconds" }
    const runtime = runtimeOf(
      isHost
        ? ActorNode.layer([Counter], { ...shared, id: "host", data, create: true })
        : ActorNode.layerCaller([Counter], { ...shared, listen: `${host}:${ports[1]}` })
    )
    const refOf = (i) => VirtualActor.ref(Counter, ids[i])
    const byId = {
      ask: (i) => Effect.flatMap(refOf(i), (ref) => ActorRef.ask(ref, new Sum({ by: 1 }), { timeout: 60_000 })),
      tell: (i) => Effect.flatMap(refOf(i), (ref) => ActorRef.tell(ref, new Add({ by: 1 })))
    }
    return {
      runtime,
      byId,
      kept: async () => throughRefs(await runtime.runPromise(Effect.forEach(ids, (_, i) => refOf(i))))
    }
  },

  async plain({ addresses, isHost, ports, secret }) {
    const peers = { host: { host, port: ports[0] }, caller: { host, port: ports[1] } }
    const node = isHost ? "host" : "caller"
    const network = Network.layerTcp({ cluster: "plain", secret, node, listen: peers[node], peers })
    const runtime = runtimeOf(
      Layer.provide(ActorSystem.layer({ node, nodes: ["host", "caller"], lostAfter: 60_000 }), network)
    )
    const Plain = Actor.make("Counter", parts).on(handlers)
    const refs = await runtime.runPromise(
      isHost
        ? Effect.forEach(ids, (name) => ActorSystem.spawn(Plain, { name }))
        : Effect.map(ActorSystem.ActorSystem, ({ refAt }) => addresses.map(refAt))
    )
    const workload = throughRefs(refs)
    await runtime.runPromise(Effect.eventually(Effect.delay(workload.ask(0), 50)))
    return { runtime, kept: () => workload, addresses: refs.map(({ address }) => address) }
  },

  /** It has its fastest settings: no storage, no spans, and no serialization of local messages. Its sockets do not encrypt. */
  async cluster({ isHost, ports }) {
    const { layer } = await import("@effect/platform-node/NodeClusterSocket")
    const { Entity, MessageStorage, Runner, RunnerAddress, RunnerStorage } = await import("effect/cluster")
    const { Rpc } = await import("effect/rpc")
    const payload = { by: Schema.Int }
    const entity = Entity.make("Counter", [
      Rpc.make("Add", { payload }),
      Rpc.make("Sum", { payload, success: Schema.Int })
    ])
    const entities = entity.toLayer(
      Effect.sync(() => {
        let sum = 0
        const handle = ({ payload }) => Effect.sync(() => sum = add(sum, payload.by))
        return { Add: (request) => Effect.asVoid(handle(request)), Sum: handle }
      }),
      { maxIdleTime: "1 hour", mailboxCapacity: "unbounded" }
    )
    const address = RunnerAddress.make(host, ports[0])
    const runners = Effect.tap(
      RunnerStorage.makeMemory,
      (storage) => storage.register(Runner.make({ address, groups: ["default"], weight: 1 }), true)
    )
    const shardingConfig = {
      runnerAddress: isHost ? Option.some(address) : Option.none(),
      simulateRemoteSerialization: false
    }
    const sharding = layer({ storage: "byo", clientOnly: !isHost, shardingConfig }).pipe(
      Layer.provide([MessageStorage.layerNoop, Layer.effect(RunnerStorage.RunnerStorage, runners)]),
      Layer.provideMerge(Layer.succeed(References.TracerEnabled, false))
    )
    const runtime = runtimeOf(isHost ? Layer.provideMerge(entities, sharding) : sharding)
    const clientOf = await runtime.runPromise(entity.client)
    const clients = ids.map((id) => clientOf(id))
    const workload = {
      ask: (i) => clients[i].Sum({ by: 1 }),
      tell: (i) => clients[i].Add({ by: 1 }, { discard: true })
    }
    return { runtime, kept: () => workload }
  }
}

/** Each sender has its own ids, and goes through them until the time is over. */
const send = async (runtime, one, millis) => {
  const end = performance.now() + millis
  const share = ids.length / senders
  let sent = 0
  const sender = (number) => {
    let count = 0
    return Effect.whileLoop({
      while: () => count % share !== 0 || count === 0 || performance.now() < end,
      body: () => one(number * share + count++ % share),
      step: () => sent++
    })
  }
  await runtime.runPromise(Effect.all(Array.from({ length: senders }, (_, i) => sender(i)), { concurrency: senders }))
  return sent
}

const cpuSeconds = () => (process.cpuUsage().user + process.cpuUsage().system) / 1e6

const heapUsed = async () => {
  for (let i = 0; i < 3; i++) {
    await sleep(100)
    globalThis.gc()
  }
  return process.memoryUsage().heapUsed
}

/** Each role starts a process, and returns the orders that it takes. */
const roles = {
  async rates(options) {
    const { addresses, byId, kept, runtime } = await libraries[options.library](options)
    return {
      addresses: () => addresses,
      begin: () => ({ cpu: cpuSeconds(), handled }),
      send: async ({ isById, kind, millis }) => send(runtime, (isById ? byId : await kept())[kind], millis),
      async end(count) {
        const deadline = performance.now() + 60_000
        const isBehind = () => handled < count
        while (isBehind() && performance.now() < deadline) await sleep(2)
        if (isBehind()) throw new Error(`${options.library} has lost ${count - handled} messages`)
        return cpuSeconds()
      }
    }
  },

  heap: ({ data, hasEffects }) => ({
    async measure() {
      const type = hasEffects ? Generated : Counter
      const runtime = runtimeOf(ActorNode.layer([type], { data, create: true }))
      const wake = (id) =>
        Effect.flatMap(VirtualActor.ref(type, id), ActorRef.ask(new Sum({ by: 1 }), { timeout: 60_000 }))
      const wakeAll = (some) => runtime.runPromise(Effect.forEach(some, wake, { concurrency: senders, discard: true }))
      await wakeAll(ids)
      const before = await heapUsed()
      for (let from = 0; from < idleActors; from += 1_000) {
        await wakeAll(Array.from({ length: 1_000 }, (_, i) => `idle-${from + i}`))
      }
      const atOnce = await heapUsed()
      await sleep(idleMillis)
      return [atOnce, await heapUsed()].map((heap) => Math.round((heap - before) / idleActors))
    }
  }),

  async failover(options) {
    const Located = VirtualActor.make("Located", {
      messages: [Where],
      initial: () => ({ pid: process.pid, activation: randomBytes(8).toString("hex") })
    }).on({ Where: (place) => Actor.reply(place, place) })
    const runtime = runtimeOf(ActorNode.layer([Located], options), "Error")
    const { services } = await runtime.runPromise(ActorStore.ActorStore)
    const where = (id) => Effect.flatMap(VirtualActor.ref(Located, id), ActorRef.ask(new Where(), { timeout: 1_000 }))
    const answers = Effect.forEach(ids, (id) => Effect.eventually(where(id)), { concurrency: "unbounded" })
    return {
      role: async () => (await runtime.runPromise(services.all.find(({ data }) => data === "actor store").status)).role,
      where: () => runtime.runPromise(answers)
    }
  }
}

const serve = async (role, options) => {
  process.on("disconnect", () => process.exit(0))
  const orders = await roles[role](options)
  process.on("message", async ([order, given]) => process.send([await orders[order](given)]))
  process.send([])
}

// ---- the process that measures

const start = async (role, options) => {
  const child = fork(import.meta.filename, ["--serve", role, JSON.stringify(options)], {
    execArgv: [...process.execArgv, "--expose-gc"]
  })
  child.on("exit", () => child.killed || process.exit(2))
  await once(child, "message")
  return {
    pid: child.pid,
    kill: () => child.kill("SIGKILL") && once(child, "exit"),
    async order(...order) {
      child.send(order)
      const [[answer]] = await once(child, "message")
      return answer
    }
  }
}

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1]

const judge = (text, isMet) => {
  if (!isMet) process.exitCode = 1
  return isMet ? text : `${text} MISSED`
}

/** Returns the messages for each second of CPU time. */
const turn = async ({ caller, host }, place, given) => {
  const nodes = place === "local" ? [host] : [host, caller]
  const before = await Promise.all(nodes.map((node) => node.order("begin")))
  const sent = await nodes.at(-1).order("send", given)
  let seconds = await host.order("end", before[0].handled + sent) - before[0].cpu
  if (place === "remote") seconds += await caller.order("end", 0) - before[1].cpu
  return sent / seconds
}

const measures = {
  async rates(newFolder, secret) {
    const pairOf = async (library) => {
      const options = { library, secret, ports: await freePorts(2), data: newFolder() }
      const host = await start("rates", { ...options, isHost: true })
      return { host, caller: await start("rates", { ...options, addresses: await host.order("addresses") }) }
    }
    const pairs = await Promise.all(["virtual", "plain", "cluster"].map(pairOf))
    const [virtual, plain, cluster] = pairs
    const contenders = [[virtual, false], [plain, false], [cluster, false], [virtual, true]]

    const table = {}
    for (const [place, kind] of [["local", "ask"], ["local", "tell"], ["remote", "ask"], ["remote", "tell"]]) {
      const round = async (millis) => {
        const rates = []
        for (const [pair, isById] of contenders) rates.push(await turn(pair, place, { kind, isById, millis }))
        return rates
      }
      await round(warmUpMillis)
      const all = []
      for (let i = 0; i < rounds; i++) all.push(await round(roundMillis))

      const rate = (i) => Math.round(median(all.map((rates) => rates[i])))
      const ratio = (i, j, bound = 0) => {
        const value = median(all.map((rates) => rates[i] / rates[j]))
        return judge(Number(value.toFixed(2)), value >= bound)
      }
      table[`${place} ${kind}s`] = {
        virtual: rate(0),
        plain: rate(1),
        cluster: rate(2),
        "by id": rate(3),
        "virtual / plain": ratio(0, 1, bounds.plain),
        "virtual / cluster": ratio(0, 2, bounds.cluster),
        "by id / plain": ratio(3, 1),
        "by id / cluster": ratio(3, 2)
      }
    }
    console.log(`Messages for each CPU second, to ${ids.length} ids. "by id" calls VirtualActor.ref for each message.`)
    console.table(table)
    await Promise.all(pairs.flatMap(({ caller, host }) => [caller.kill(), host.kill()]))
  },

  async heap(newFolder) {
    const measure = async (form, hasEffects) => {
      const node = await start("heap", { data: newFolder(), hasEffects })
      const [atOnce, later] = await node.order("measure")
      await node.kill()
      const text = `  with ${form}: ${atOnce} at once, and ${later} after ${idleMillis / 1_000} seconds`
      console.log(judge(text, atOnce <= bounds.heapBytes))
    }
    console.log(`Bytes of heap for each of ${idleActors} idle actors`)
    await Promise.all([measure("plain functions", false), measure("an Effect as initial, and generators", true)])
  },

  async failover(newFolder, secret) {
    const names = ["a", "b", "c"]
    const addresses = (await freePorts(3)).map((port) => `${host}:${port}`)
    const peers = Object.fromEntries(names.map((name, i) => [name, addresses[i]]))
    await killRounds(names.map((id) => ({ id, peers, secret, data: newFolder(), create: true })), [
      "leader",
      "follower"
    ])

    const postgres = await (await loadPostgres()).start()
    process.on("exit", () => postgres.stop())
    const postgresUrl = `postgres://${postgres.username}@${host}:${postgres.port}/postgres`
    const hosts = names.map((id, i) => ({ id, postgresUrl, secret, advertise: addresses[i], create: true }))
    await killRounds(hosts, ["host on PostgreSQL"])
  }
}

/** Kills one of three nodes with default settings, asks all ids at another one, and starts it again. */
const killRounds = async (options, victims) => {
  const nodes = await Promise.all(options.map((own) => start("failover", own)))
  const settled = async () => {
    for (let last;; await sleep(500)) {
      const places = await nodes[0].order("where")
      if (new Set(places.map(({ pid }) => pid)).size === 3 && JSON.stringify(places) === last) return places
      last = JSON.stringify(places)
    }
  }
  const indexOf = async (role) => (await Promise.all(nodes.map((node) => node.order("role")))).indexOf(role)

  for (const victim of victims) {
    const times = []
    let disturbed = 0
    while (times.length < kills) {
      const before = await settled()
      const index = options[0].peers === undefined ? times.length % 3 : await indexOf(victim)
      if (index < 0) continue
      await sleep(randomInt(500)) // a kill can come at any time between two heartbeats
      const killedAt = performance.now()
      await nodes[index].kill()
      const after = await nodes[(index + 1) % 3].order("where")
      times.push(Math.round(performance.now() - killedAt))
      const isDisturbed = ({ activation, pid }, i) => pid !== nodes[index].pid && activation !== after[i].activation
      disturbed += before.filter(isDisturbed).length
      nodes[index] = await start("failover", options[index])
    }
    const text = `all ids answer ${
      times.join(", ")
    } ms after a SIGKILL of a ${victim}; other ids restarted: ${disturbed}`
    console.log(judge(text, Math.max(...times) <= bounds.failoverMillis && disturbed === 0))
  }
  await Promise.all(nodes.map((node) => node.kill()))
}

const words = process.argv.slice(2)
if (words[0] === "--serve") await serve(words[1], JSON.parse(words[2]))
else {
  const unknown = words.find((word) => !Object.hasOwn(measures, word))
  if (unknown !== undefined) throw new Error(`there is no part ${unknown}. The parts are rates, heap and failover`)

  // the temporary folder may be in memory
  const build = join(import.meta.dirname, "..", "build")
  mkdirSync(build, { recursive: true })
  const folder = mkdtempSync(join(build, "virtual-"))
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }))
  let stores = 0
  for (const part of words.length === 0 ? Object.keys(measures) : words) {
    await measures[part](() => join(folder, `${stores++}`), randomBytes(32).toString("hex"))
  }
  process.exit()
}
