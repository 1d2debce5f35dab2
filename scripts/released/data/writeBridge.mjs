// Writes the data that bridge.mjs opens into the folder `data`: the folder of a node that has crashed. Its snapshots have the
// evicted and the finished requests, and only its logs have the open ones.
import { MessageStorage } from "@effect/cluster"
import { DurableDeferred } from "@effect/workflow"
import { Effect, Layer, Stream } from "effect"
import { cpSync, mkdirSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import process from "node:process"
import { accountOf, balanceOf, Go, shopOf, signal, start, Trip } from "./bridgeTypes.mjs"
import { range } from "./support.mjs"

/* oxlint-disable no-restricted-properties -- the ids of requests count from 2025, and each delay is over for every reader */
const [now, offset] = [Date.now, Date.UTC(2025, 5, 1) - Date.now()]
Date.now = () => now() + offset

// a failure keeps its stack, which would name the folders of this machine
Error.stackTraceLimit = 0

const until = (isTrue) => Effect.repeat(Effect.delay(isTrue, 100), { until: (answer) => answer })
const discard = { discard: true }
const author = "writer"

// a small storage evicts these requests, and two sweeps later only their keys remain
const first = start("cluster", { author, maxBytes: 4_096 })
await first.run(Effect.gen(function*() {
  const [shop, ann] = [yield* shopOf("old"), yield* accountOf("ann")]
  yield* shop.Order({ id: "evicted" })
  yield* ann.Deposit({ id: "evicted", cents: 1 })
  yield* Trip.execute({ id: "evicted" })
  for (const i of range(20)) yield* shop.Order({ id: `filler ${i}` })
}))
for (const _ of range(3)) await first.run(Effect.sleep("45 seconds"))
await first.stop()

const second = start("cluster", { author, replicas: { snapshotEvery: 2, checkpointBytes: 256 } })
await second.run(Effect.gen(function*() {
  const [shop, ann] = [yield* shopOf("shop"), yield* accountOf("ann")]
  yield* shop.Order({ id: "finished" })
  yield* Effect.flip(shop.Order({ id: "failed" }))
  yield* Stream.runDrain(shop.Lines({ id: "finished" }))
  yield* ann.Deposit({ id: "finished", cents: 10 })
  yield* Trip.execute({ id: "finished" })
  yield* Trip.execute({ id: "waiting" }, discard)
  yield* Effect.sleep(2_000)
}))
await second.stop()

/** The actors of accounts commit their steps, and the cluster never stores those replies. */
const losingReplies = (layer) => {
  const withoutAccounts = (storage) => ({
    ...storage,
    saveReply: (reply) => /Deposit|Tip/.test(reply.rpc._tag) ? Effect.never : storage.saveReply(reply)
  })
  const changed = Effect.map(MessageStorage.MessageStorage, withoutAccounts)
  return Layer.merge(layer, Layer.provide(Layer.effect(MessageStorage.MessageStorage, changed), layer))
}

const third = start("cluster", { author, storage: losingReplies })
const token = await third.run(Effect.gen(function*() {
  const shop = yield* shopOf("shop")
  yield* shop.Order({ id: "open" }, discard)
  yield* shop.Note({ id: "open" }, discard)
  yield* shop.Remind({ id: "due", at: Date.now() + 86_400_000 }, discard)
  yield* shop.Remind({ id: "far", at: Date.UTC(2300, 0, 1) }, discard)
  yield* (yield* accountOf("bob")).Deposit({ id: "unanswered", cents: 100 }, discard)
  yield* (yield* accountOf("cid")).Tip({ id: "unanswered", cents: 1_000 }, discard)
  for (const id of ["open", "sleeping", "parent"]) yield* Trip.execute({ id }, discard)
  yield* signal(Trip, "early", "in time")
  yield* until(Effect.map(Effect.all(["bob", "cid"].map(balanceOf)), (all) => all.every((cents) => cents > 0)))
  yield* until(Effect.sync(() => third.log.length === 6))
  yield* Effect.sleep(2_000)
  return yield* DurableDeferred.tokenFromPayload(Go, { workflow: Trip, payload: { id: "waiting" } })
}))

mkdirSync("data", { recursive: true })
// a lock file names a process of this machine
cpSync("cluster", join("data", "cluster"), { recursive: true, filter: (path) => !basename(path).startsWith("LOCK") })
writeFileSync(join("data", "expected.json"), JSON.stringify({ token, keys: Object.fromEntries(third.log) }))
// the open requests still wait
process.exit(0)
