// The stores of `ActorNode`: the crashed folders of a single node and of a Raft cluster, and a schema of PostgreSQL. Each
// has states, keys, rows of a collection, an index, events, reminders, jobs, dead letters, and a paused actor with
// waiting sends. The code of the released version also runs in one cluster with the present code.
import { Effect } from "effect"
import { rejects } from "node:assert"
import { resolve } from "node:path"
import { describe, it } from "node:test"
import { pathToFileURL } from "node:url"
import * as Synod from "synod/durable"
import { unpackDurable } from "../../../test/released/support.js"
import {
  counter,
  counters,
  hasFinished,
  hasOrders,
  onPostgres,
  onRaft,
  reaches,
  repair,
  start,
  stopAll,
  whenReady
} from "./nodeChecks.mjs"
import { applicationOf } from "./nodeTypes.mjs"
import { dataOf, needsPostgres, range, withPostgres } from "./support.mjs"

const version = "385f6c4"

const versionOf = (modules) => ({ ...modules, ...applicationOf(modules) })
const present = versionOf(Synod)
const loadReleased = async () => versionOf(await import(pathToFileURL(unpackDurable(version, resolve())).href))
let loaded
const released = () => loaded ??= loadReleased()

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
