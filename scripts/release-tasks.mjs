// Writes test/released/COMMIT/tasks.json.br: the store of a host that was killed while tasks were in each state.
// usage: node scripts/release-tasks.mjs COMMIT    this checkout must be that of COMMIT, and tests must have run in it
import * as effect from "effect"
import process from "node:process"
import { hooks } from "../test/released/frozenTasks.mjs"
import { pack } from "./released/fixtures.mjs"

const commit = process.argv[2]
if (!/^[0-9a-f]{7,40}$/.test(commit ?? "")) {
  console.error("usage: node scripts/release-tasks.mjs COMMIT")
  process.exit(2)
}

const load = (name) => import(`../build/src/${name}.js`)
const synod = await load("index")
const Deterministic = await load("lab/testing/Deterministic")
const Nodes = await load("lab/testing/Nodes")
const { makeMemory } = await load("durable/actors/internal/stores/memory")
const { allRows } = await load("durable/actors/internal/runtime/Reads")
const { ownedTables, sharedTables } = await load("protocols/durable-actors/Rows")

const { Clock, Effect, Layer, Stream } = effect
const { ActorStore, DurableActors, Network, Task } = synod

// a dead letter keeps its stack, which would name the folders of this machine
Error.stackTraceLimit = 0

const attempts = []
const work = (text, { key }, note) =>
  Effect.gen(function*() {
    attempts.push({ text, key, at: yield* Clock.currentTimeMillis })
    if (text === "caller") yield* note("before")
    yield* text.startsWith("running") ? Effect.never : Effect.fail("down")
  })
const { Hook, layer, Once } = hooks({ ...effect, ...synod }, work)

const add = (text, options = {}, kind = Hook) => Task.add(kind, { text }, options)

const fill = Effect.gen(function*() {
  const [serial, keyed, retried, running] = ["k0", "k1", "k2", "k3"]
  yield* add("dead letter 1", { serialKey: retried })
  yield* add("dead letter 2", { serialKey: retried })
  yield* Effect.sleep("41 minutes")
  yield* add("twice")
  yield* add("holder", { serialKey: retried })
  yield* add("behind the dead letters", { serialKey: retried })
  yield* Effect.sleep("11 minutes")
  for (const { key } of yield* Stream.runCollect(DurableActors.deadLetters)) {
    yield* DurableActors.resend(key)
    yield* Effect.sleep("1 second")
  }

  yield* add("caller")
  yield* add("keyed", { key: keyed })
  for (const n of [1, 2, 3]) yield* add(`serial ${n}`, { serialKey: serial })
  yield* add("after", { after: "15 minutes" })
  yield* add("at", { key: "at", at: new Date((yield* Clock.currentTimeMillis) + 3_600_000) })
  yield* add("running", { key: running })
  yield* add("running once", { serialKey: running }, Once)
  yield* Effect.sleep("1 second")
  yield* add("follower", { key: running })
  yield* add("behind once", { serialKey: running }, Once)
  yield* Effect.sleep("30 seconds")
})

const freeze = Effect.gen(function*() {
  const store = yield* makeMemory({ node: "store", network: {}, partitions: 4 })
  const own = Effect.map(Network.Network, (network) => ({ ...store, node: "old", network }))
  const host = yield* (yield* Nodes.make()).start("old", Layer.provide(layer, Layer.effect(ActorStore.ActorStore, own)))
  yield* host.run(fill)
  yield* host.kill

  const { partitions } = yield* store.coordinate([], [])
  const rows = []
  for (const table of [...sharedTables, ...ownedTables]) {
    for (const partition of sharedTables.includes(table) ? [0] : partitions.keys()) {
      for (const [key, value] of yield* allRows(store, table, partition)) {
        rows.push([table, partition, key, Buffer.from(value).toString("base64")])
      }
    }
  }
  return { time: yield* Clock.currentTimeMillis, partitions, rows, attempts }
})

const { exit } = await Effect.runPromise(Deterministic.run(Effect.scoped(freeze), { seed: 1, maxTurns: 50_000_000 }))
pack(commit, "tasks.json.br", JSON.stringify(await Effect.runPromise(exit)))
