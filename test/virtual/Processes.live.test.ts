/** Virtual actors on real processes with default settings, through rolling restarts and kills. */
import { Console, Effect, ManagedRuntime } from "effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { ActorNode } from "synod"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { binaries, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { addresses, folder } from "../durable/actors/actor-node/live.js"
import { childFlags } from "../flags.js"
import { programOf } from "../program.js"
import { makeWorld } from "./world.js"

const members = ["a", "b", "c"]
const idCount = 60
const until = (check) => vi.waitFor(check, { timeout: 60_000, interval: 100 })

/** Each store returns the variables of the cluster, and a function that returns those of a host. */
const raft = async () => {
  const listen = await addresses(...members, "guest")
  const data = folder()
  return {
    shared: { SYNOD_PEERS: members.map((name) => `${name}=${listen[name]}`).join(",") },
    ofHost: (name) => ({ SYNOD_DATA: join(data, name), SYNOD_LISTEN: listen[name] })
  }
}

const postgres = async () => {
  const server = await startPostgres()
  onTestFinished(() => server.stop())
  const listen = await addresses(...members)
  return {
    shared: { SYNOD_POSTGRES_URL: `postgres://${server.username}@127.0.0.1:${server.port}/postgres` },
    ofHost: (name) => ({ SYNOD_ADVERTISE: listen[name], SYNOD_LISTEN: listen[name] })
  }
}

/** Starts the hosts and a caller, and waits until each host has some ids. */
const startCluster = async (store, hosts) => {
  const { ofHost, shared } = await store()
  const program = await programOf(new URL("process.fixture.ts", import.meta.url))
  const file = join(folder(), "record")
  writeFileSync(file, "")
  const record = (kind?: string) =>
    readFileSync(file, "utf8").split("\n").slice(0, -1).map((line) => JSON.parse(line))
      .filter(({ event }) => kind === undefined || event === kind)

  let launches = 0
  const spawn = (role, name, own = {}) => {
    const env = { ...process.env, ...shared, SYNOD_SECRET: "s".repeat(32), ...own }
    const child = fork(program, [role, name, file], { env, execArgv: childFlags, silent: true })
    const exit = once(child, "exit")
    onTestFinished(async () => void (child.kill("SIGKILL"), await exit))
    for (const output of [child.stdout, child.stderr]) {
      output.on("data", (text) => Effect.runSync(Console.log(`${name}: ${text}`)))
    }
    const hasEnded = exit.then(([code]) => Promise.reject(new Error(`${name} has ended with ${code}`)))
    hasEnded.catch(() => {})
    const answer = async () => (await Promise.race([once(child, "message"), hasEnded]))[0].answer
    const order = (what) => (child.send(what), answer())
    return { name, exit, answer, order, end: (signal) => (child.kill(signal), exit) }
  }

  const nodes = {}
  /** Each lifetime of a host has a name of its own in the record. */
  const launch = async (host) => {
    const own = { ...ofHost(host), SYNOD_ID: host, SYNOD_CREATE: "true" }
    nodes[host] = spawn(host === "guest" ? "guest" : "host", `${host}-${launches++}`, own)
    await nodes[host].answer()
  }
  await Promise.all(hosts.map(launch))
  const caller = spawn("caller", "caller")
  await caller.answer()

  /** Returns the host of each id, when all hosts have some and none has moved since the last look. */
  const settled = () => {
    let last
    return until(async () => {
      const before = last
      last = await caller.order("where")
      expect(new Set(last)).toEqual(new Set(hosts.map((host) => nodes[host].name)))
      expect(last).toEqual(before)
      return last
    })
  }
  await settled()
  return { caller, launch, nodes, record, settled, spawn }
}

/** Returns the starts of ids that were still active. */
const overlapsIn = (record) => {
  const active = new Set()
  return record.filter(({ event, id }) => {
    if (event === "stop") active.delete(id)
    return event === "start" && active.size === active.add(id).size
  })
}

const expectAllInOrder = (record) => {
  const notes = Map.groupBy(record.filter(({ event }) => event === "note"), ({ from, id }) => `${from} ${id}`)
  for (const { node, rounds } of record.filter(({ event }) => event === "sent")) {
    for (let i = 0; i < idCount; i++) {
      const numbers = (notes.get(`${node} p${i}`) ?? []).map(({ number }) => number)
      expect(numbers, `from ${node} to p${i}`).toEqual(Array.from({ length: rounds }, (_, number) => number))
    }
  }
}

const withRole = (nodes, role) =>
  until(async () => {
    const roles = await Promise.all(members.map((member) => nodes[member].order("role")))
    expect(roles.toSorted()).toEqual(["follower", "follower", "leader"])
    return members[roles.indexOf(role)]
  })

const cases = [
  { title: "three members of Raft", store: raft, hosts: members, victims: ["leader", "follower"] },
  { title: "three hosts on PostgreSQL", store: postgres, hosts: members, victims: ["a"] },
  {
    title: "Raft and a host that does not vote",
    store: raft,
    hosts: [...members, "guest"],
    victims: ["leader", "guest"]
  }
]

for (const { hosts, store, title, victims } of cases) {
  describe.skipIf(store === postgres && binaries() === undefined)(`virtual actors on ${title}`, () => {
    it("a rolling restart under traffic loses no message and keeps the order, also of a script that ends at once", async () => {
      const { caller, launch, nodes, record, settled, spawn } = await startCluster(store, hosts)
      for (const node of [caller, ...Object.values(nodes)]) await node.order("startTraffic")
      for (const host of hosts) {
        // that is the status of an interrupted `runMain`
        expect(await nodes[host].end("SIGTERM")).toEqual([130, null])
        await launch(host)
        await settled()
      }
      await caller.end("SIGTERM")
      expect(await spawn("script", "script").exit).toEqual([0, null])

      const senders = record("sent").filter(({ rounds }) => rounds > 0)
      expect(senders).toHaveLength(hosts.length + 2)
      const total = idCount * senders.reduce((sum, { rounds }) => sum + rounds, 0)
      await until(() => expect(record("note").length).toBe(total)).finally(() => expectAllInOrder(record()))
      expect(overlapsIn(record())).toEqual([])
      expect(record("stop").filter(({ reason }) => reason !== "Stopped")).toEqual([])
    })

    it("after a SIGKILL all ids answer again, and those of the other hosts keep their activations", async () => {
      const { caller, launch, nodes, record, settled } = await startCluster(store, hosts)
      for (const chosen of victims) {
        const victim = hosts.includes(chosen) ? chosen : await withRole(nodes, chosen)
        const { end, name } = nodes[victim]
        const before = await settled()
        const known = record().length
        await end("SIGKILL")

        for (const asker of [caller, ...hosts.filter((host) => host !== victim).map((host) => nodes[host])]) {
          expect(await asker.order("where")).not.toContain(name)
        }
        const orphans = before.flatMap((node, i) => node === name ? [`start p${i}`] : [])
        const changes = record().slice(known).map(({ event, id }) => `${event} ${id}`)
        expect(changes.toSorted(), `after the death of ${chosen}`).toEqual(orphans.toSorted())
        if (chosen !== victims.at(-1)) await launch(victim)
      }
    })
  })
}

it("a single node keeps its activations when its process is blocked for longer than a lease", async () => {
  const { Player, starts, where } = makeWorld()
  const node = ManagedRuntime.make(ActorNode.layer([Player], { data: folder(), create: true }))
  onTestFinished(() => node.dispose())
  await node.runPromise(where("ann", 60_000))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000)
  await node.runPromise(Effect.delay(where("ann", 60_000), 100))
  expect(starts).toEqual(["ann"])
})
