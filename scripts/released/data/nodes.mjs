// The stores of `ActorNode`: the crashed folders of a single node and of a Raft cluster, and a schema of PostgreSQL. Each
// has states, keys, rows of a collection, an index, events, reminders, jobs, dead letters, and a paused actor with
// waiting sends. The code of the released version also runs in one cluster with the present code.
import { Effect, Stream } from "effect"
import { deepStrictEqual, rejects } from "node:assert"
import { join, resolve } from "node:path"
import { describe, it } from "node:test"
import { pathToFileURL } from "node:url"
import { isDeepStrictEqual } from "node:util"
import * as Synod from "synod/durable"
import { unpackDurable } from "../../../test/released/support.js"
import { applicationOf, members, named, orders } from "./nodeTypes.mjs"
import { dataOf, needsPostgres, peersOf, range, withPostgres } from "./support.mjs"

const version = "385f6c4"
const patience = 90_000
const counters = 16

const versionOf = (modules) => ({ ...modules, ...applicationOf(modules) })
const present = versionOf(Synod)
const loadReleased = async () => versionOf(await import(pathToFileURL(unpackDurable(version, resolve())).href))
let loaded
const released = () => loaded ??= loadReleased()

/** Returns a node with the functions of its version. It stops at the end of the test, if not before. */
const start = (test, code, settings) => {
  const node = { ...code, ...code.start(settings) }
  test.after(node.stop)
  return node
}

const whenReady = (nodes) =>
  Promise.all(nodes.map(({ DurableActors, run }) => run(Effect.timeout(DurableActors.ready, patience))))

const stopAll = (nodes) => Promise.all(nodes.map(({ stop }) => stop()))

const list = (stream) => Effect.map(Effect.timeout(Stream.runCollect(stream), patience), (all) => [...all])

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0)

/** Repeats `read` until it returns what is expected. Throws the difference after `patience`. */
const reaches = async (read, expected) => {
  for (const end = performance.now() + patience;; await Effect.runPromise(Effect.sleep(100))) {
    const found = await read()
    if (isDeepStrictEqual(found, expected) || performance.now() > end) return deepStrictEqual(found, expected)
  }
}

/** Repeats the calls with a key, which must not be executed again, and reads the rows, the index and the events. */
const hasOrders = async ({ DurableActor, DurableActors, Order, add, place, run, show }) => {
  for (const [id, amounts] of Object.entries(orders)) {
    deepStrictEqual((await run(show(id))).lines, [...amounts.entries()])
    for (const [i, cents] of amounts.entries()) {
      deepStrictEqual(await run(add(id, cents, `line ${cents}`)), sum(amounts.slice(0, i + 1)))
    }
    deepStrictEqual((await run(Effect.flip(add(id, 1, `line ${amounts[0]}`)))).reason, "KeyReused")
    await run(place(id))
    const found = await run(list(DurableActors.find(Order, "cents", { equals: sum(amounts) })))
    deepStrictEqual(found.map((one) => one.id), [id])
    const events = DurableActor.events(await run(DurableActor.ref(Order, id)), { after: 0 })
    deepStrictEqual((await run(list(Stream.take(events, amounts.length)))).map(({ event }) => event), amounts)
  }
}

/** Resumes the paused actor, and resends the dead letters. */
const repair = async ({ DurableActors, entries, ledger, run }) => {
  deepStrictEqual((await run(Effect.flip(entries))).reason, "Paused")
  deepStrictEqual(await run(Effect.flatMap(ledger, DurableActors.resume)), true)
  const letters = await run(list(DurableActors.deadLetters))
  deepStrictEqual(letters.map(({ id, tag }) => `${id} ${tag}`).sort(), ["early Fragile", "late Fragile"])
  for (const { key } of letters) deepStrictEqual(await run(DurableActors.resend(key)), true)
}

/** Each job, reminder, send and dead letter has taken effect once, and the job has kept its key. */
const hasFinished = async ({ DurableActors, entries, run, show }, { jobKeys }) => {
  for (const id of Object.keys(orders)) {
    await reaches(async () => (await run(show(id))).notes, [`charged ${jobKeys[id]}`, "reminded", "resent"])
  }
  await reaches(async () => (await run(entries)).toSorted((a, b) => a - b), Object.values(orders).map(sum))
  const reminders = await run(list(DurableActors.reminders))
  deepStrictEqual(reminders.map(({ id, name }) => `${id} ${name}`).sort(), ["early far", "late far"])
  deepStrictEqual(await run(list(DurableActors.deadLetters)), [])
}

/**
 * Returns a function that adds 1 to some actors through each node, and repeats each call through another
 * node. Every answer must count all earlier calls once.
 */
const counter = () => {
  let count = 0
  return async (nodes) => {
    for (const [i, node] of nodes.entries()) {
      count++
      for (const { add, run } of [node, nodes[(i + 1) % nodes.length]]) {
        const answers = await Promise.all(range(counters).map((id) => run(add(`counter ${id}`, 1, `call ${count}`))))
        deepStrictEqual(answers, range(counters).map(() => count))
      }
    }
  }
}

/** Opens a store with the present code, finishes its work, and writes more. */
const open = async (test, settings, recorded, count) => {
  const nodes = settings.map((one) => start(test, present, one))
  await whenReady(nodes)
  await hasOrders(nodes[0])
  await repair(nodes.at(-1))
  await hasFinished(nodes.at(-1), recorded)
  await count(nodes)
  await stopAll(nodes)
}

/** The data still record their node and their cluster. */
const refuses = (test, settings, message) => rejects(start(test, present, settings).run(Effect.void), { message })

const onRaft = async (path) => {
  const peers = await peersOf(members)
  return members.map((id) => ({ ...named, id, peers, data: join(path("raft"), id) }))
}

const onPostgres = (postgresUrl, id) => ({ ...named, id, postgresUrl, listen: "127.0.0.1:0" })

describe("ActorNode", () => {
  it("node-single", async (test) => {
    const { path, recorded } = dataOf(version)
    const data = path("single")
    await refuses(test, { data, id: "b" }, /SYNOD_ID=a/)
    const count = counter()
    await open(test, [{ data }], recorded.single, count)
    const restarted = start(test, present, { data })
    await hasFinished(restarted, recorded.single)
    await count([restarted])
  })

  it("node-raft", async (test) => {
    const { path, recorded } = dataOf(version)
    const settings = await onRaft(path)
    await refuses(test, { ...settings[0], cluster: "other" }, /SYNOD_CLUSTER=shop/)
    await refuses(test, { ...settings[0], peers: undefined }, /a cluster of a, b, c/)
    await open(test, settings, recorded.raft, counter())
  })

  it("node-raft, upgraded one by one", async (test) => {
    const { path, recorded } = dataOf(version)
    const [settings, old, count] = [await onRaft(path), await released(), counter()]
    const nodes = settings.map((one) => start(test, old, one))
    await whenReady(nodes)
    for (const [i, one] of settings.entries()) {
      await nodes[i].stop()
      // without b, each commit needs one member of each version
      await count(nodes.toSpliced(i, 1))
      nodes[i] = start(test, present, one)
      await whenReady(nodes)
      if (i === 0) await repair(nodes[i])
    }
    await count(nodes)
    await hasOrders(nodes[0])
    await hasFinished(nodes[0], recorded.raft)
  })

  it("node-postgres, also beside a released host", needsPostgres, (test) => {
    const { path, recorded } = dataOf(version)
    return withPostgres(path("postgres.sql"), async (url) => {
      await refuses(test, { ...onPostgres(url, "a"), cluster: "other" }, /SYNOD_CLUSTER=shop/)
      const count = counter()
      await open(test, [onPostgres(url, "a")], recorded.postgres, count)
      const nodes = [
        start(test, await released(), onPostgres(url, "old")),
        start(test, present, onPostgres(url, "new"))
      ]
      await whenReady(nodes)
      // calls between the versions begin when the hosts have divided the partitions
      const owners = ({ DurableActor, DurableActors, Order, run }) =>
        run(
          Effect.forEach(range(counters), (id) =>
            Effect.flatMap(DurableActor.ref(Order, `counter ${id}`), DurableActors.describe))
        )
      await reaches(async () => new Set((await owners(nodes[1])).map(({ owner }) => owner)).size, 2)
      await count(nodes)
      for (const node of nodes) await hasOrders(node)
      await stopAll(nodes)
    })
  })
})
