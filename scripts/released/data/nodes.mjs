// The stores of `ActorNode`: the crashed folders of a single node and of a Raft cluster, and a schema of PostgreSQL. Each
// has states, keys, rows of a collection, an index, events, reminders, jobs, dead letters, and a paused actor with
// waiting sends.
import { Effect } from "effect"
import { deepStrictEqual, rejects } from "node:assert"
import { describe, it } from "node:test"
import * as Synod from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import {
  counter,
  hasFinished,
  hasOrders,
  onPostgres,
  onRaft,
  repair,
  start,
  stopAll,
  whenReady
} from "./nodeChecks.mjs"
import { applicationOf } from "./nodeTypes.mjs"
import { applicationOf as withWallets } from "./serviceTypes.mjs"
import { dataOf, needsPostgres, queryJson, withPostgres } from "./support.mjs"

const version = "385f6c4"

const present = { ...Synod, ...applicationOf(Synod) }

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

  it("node-postgres", needsPostgres, (test) => {
    const { path, recorded } = dataOf(version)
    return withPostgres(path("postgres.sql"), async (url) => {
      await refuses(test, { ...onPostgres(url, "a"), cluster: "other" }, /SYNOD_CLUSTER=shop/)
      await open(test, [onPostgres(url, "a"), onPostgres(url, "b")], recorded.postgres, counter())

      // the store gains the exact views with its first type that has `sql`
      const wallets = start(test, withWallets({ ...Synod, ActorWorkflows }), {
        ...onPostgres(url, "a"),
        hasOnlyActors: true
      })
      await wallets.run(wallets.change("ann", 1))
      deepStrictEqual(queryJson(url, "SELECT state FROM synod_actors.actor_states_exact"), 101)
      await wallets.stop()
    })
  })
})
