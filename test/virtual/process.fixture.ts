/**
 * A process with virtual actors, which does what its parent orders. All processes append what their actors do to one file,
 * so that its lines have one order.
 * usage: ROLE NAME RECORD. A `guest` is a host without a replica. A `script` tells each id once, and ends.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Fiber, Layer, Schema } from "effect"
import { on } from "node:events"
import { appendFileSync } from "node:fs"
import process from "node:process"
import { Actor, ActorNode, ActorRef, ActorStore, DurableActors, Network, VirtualActor } from "synod"

const [role, name, record] = process.argv.slice(2)
const ids = Array.from({ length: 60 }, (_, i) => `p${i}`)
const write = (event) => appendFileSync(record, `${JSON.stringify({ ...event, node: name })}\n`)

class Note extends Actor.Message("Note", { from: Schema.String, number: Schema.Int }) {}
class Where extends Actor.Request("Where", { success: Schema.String }) {}

const Player = VirtualActor.make("Player", {
  messages: [Note, Where],
  initial: ({ id }) => Effect.as(Effect.sync(() => write({ event: "start", id })), id),
  stopping: (id, reason) => Effect.delay(Effect.sync(() => write({ event: "stop", id, reason: reason._tag })), 20)
}).on({
  Note: (id, { from, number }) => {
    write({ event: "note", id, from, number })
    return id
  },
  Where: (id) => Actor.reply(name, id)
})

const addressOf = (text) => ({ host: text.split(":")[0], port: Number(text.split(":")[1]) })

const guest = () => {
  const { SYNOD_LISTEN, SYNOD_PEERS, SYNOD_SECRET: secret } = process.env
  const members = SYNOD_PEERS.split(",").map((entry) => entry.split("="))
  const peers = Object.fromEntries(members.map(([node, address]) => [node, addressOf(address)]))
  const listen = addressOf(SYNOD_LISTEN)
  return DurableActors.layer([Player]).pipe(
    Layer.provideMerge(ActorStore.layerRemote({ node: name, replicas: Object.keys(peers) })),
    Layer.provide(Network.layerTcp({ cluster: "synod", secret, node: name, listen, peers, meetsStrangers: true }))
  )
}
const caller = () => ActorNode.layerCaller([Player], { listen: "127.0.0.1:0" })
const layers = { host: () => ActorNode.layer([Player]), guest, caller, script: caller }

let rounds = 0
const tellAll = Effect.suspend(() => {
  const note = new Note({ from: name, number: rounds++ })
  return Effect.forEach(ids, (id) => Effect.flatMap(VirtualActor.ref(Player, id), ActorRef.tell(note)))
})
let traffic
const stopTraffic = Effect.suspend(() => traffic === undefined ? Effect.void : Fiber.interrupt(traffic))

const where = (id) => Effect.flatMap(VirtualActor.ref(Player, id), ActorRef.ask(new Where(), { timeout: "1 second" }))

const orders = {
  where: Effect.forEach(ids, (id) => Effect.eventually(where(id)), { concurrency: "unbounded" }),
  role: Effect.gen(function*() {
    const { services } = yield* ActorStore.ActorStore
    return (yield* services.all.find(({ data }) => data === "actor store").status).role
  }),
  startTraffic: Effect.gen(function*() {
    yield* tellAll
    traffic = yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.uninterruptible(tellAll), 200)))
  }),
  stopTraffic
}

const obey = Effect.gen(function*() {
  const received = on(process, "message")
  yield* Effect.addFinalizer(() => Effect.andThen(stopTraffic, Effect.sync(() => write({ event: "sent", rounds }))))
  yield* DurableActors.ready
  process.send({})
  while (true) {
    const { value: [order] } = yield* Effect.promise(() => received.next())
    process.send({ answer: yield* orders[order] })
  }
})

if (role === "script") {
  process.disconnect()
  await Effect.runPromise(Effect.provide(tellAll, layers.script()))
  write({ event: "sent", rounds })
} else {
  // the channel closes if the test is killed
  process.on("disconnect", () => process.exit(1))
  NodeRuntime.runMain(Effect.provide(Effect.scoped(obey), layers[role]()))
}
