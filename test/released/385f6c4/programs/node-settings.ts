// Three ActorNodes on TCP, with settings from Config and the API for operators. Wrong settings are refused.
import { ConfigProvider, Console, Effect, Layer, Logger, LogLevel, Schedule, Schema, Stream } from "effect"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Actor, ActorNode, ActorStore, DurableActor, DurableActors, Network } from "synod/durable"
import * as FaultInjection from "synod/network/FaultInjection"

class Hold extends Actor.Request("Hold", { payload: { seat: Schema.Int }, success: Schema.Int }) {}
const Show = DurableActor.make("Show", {
  messages: [Hold],
  state: Schema.Struct({ held: Schema.Int }),
  initial: () => ({ held: 0 }),
  collections: { seats: DurableActor.map(Schema.Int, Schema.Boolean) },
  indexes: { held: (show) => show.held }
}).on((self) => ({
  Hold: (_, { seat }) => {
    self.collections.seats.set(seat, true)
    return Effect.map(self.collections.seats.size, (held) => Actor.reply(held, { held }))
  }
}))
const hold = (seat: number) => Effect.flatMap(DurableActor.ref(Show, "tonight"), DurableActor.ask(new Hold({ seat })))

const options: ActorNode.Options = { timeout: "2 minutes" }
const node = (variables: Record<string, string>, settings: ActorNode.Settings = {}) => {
  const layer: Layer.Layer<DurableActors.DurableActors | ActorStore.ActorStore, { readonly _tag: string }> = ActorNode
    .layer([Show], { ...options, ...settings })
  return Effect.withConfigProvider(Layer.build(layer), ConfigProvider.fromMap(new Map(Object.entries(variables))))
}

const servers = [0, 1, 2, 3].map(() => createServer().listen(0, "127.0.0.1"))
await Promise.all(servers.map((server) => once(server, "listening")))
const [a, b, c, http] = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`)
await Promise.all(servers.map((server) => once(server.close(), "close")))

const folder = mkdtempSync(join(tmpdir(), "synod-program-"))
const member = (id: string) => ({
  SYNOD_ID: id,
  SYNOD_DATA: join(folder, id),
  SYNOD_PEERS: `a=${a},b=${b},c=${c}`,
  SYNOD_SECRET: "the secret of this program",
  SYNOD_PARTITIONS: "4"
})

const token = "a-token-of-this-program-0123456789"
const tokens = JSON.stringify([{ name: "operator", token, grants: [{ role: "admin" }] }])
const get = (path: string, headers: Record<string, string> = { authorization: `Bearer ${token}` }) =>
  Effect.promise(async () => {
    const response = await fetch(`http://${http}${path}`, { headers })
    return { status: response.status, text: await response.text() }
  })

const program = Effect.gen(function*() {
  for (const variables of [{ SYNOD_SECRET: "alone" }, { ...member("a"), SYNOD_ID: "d" }, { SYNOD_PARTITIONS: "0" }]) {
    const error = yield* Effect.flip(node(variables, { data: join(folder, "unused") }))
    yield* Console.log(error._tag, error instanceof ActorNode.InvalidSettings && error.problems.length)
  }
  const nodes = yield* Effect.all([node(member("a"), { http, tokens }), node(member("b")), node(member("c"))], {
    concurrency: "unbounded"
  })
  yield* Console.log("held:", ...yield* Effect.forEach(nodes, (context, seat) => Effect.provide(hold(seat), context)))
  const found = yield* Effect.provide(Stream.runCollect(DurableActors.find(Show, "held", { equals: 3 })), nodes[1])
  yield* Console.log("found:", ...Array.from(found, ({ id }) => id))
  const members = yield* Effect.provide(ActorStore.members, nodes[2])
  yield* Console.log("members:", ...members.map((one) => `${one.node} ${one.role}`))

  yield* Effect.repeat(get("/readyz", {}), { until: ({ status }) => status === 200, schedule: Schedule.spaced(100) })
  for (const path of ["/healthz", "/metrics"]) yield* Console.log(path, (yield* get(path, {})).status)
  yield* Console.log("has metrics:", (yield* get("/metrics")).text.includes("synod_durable_partitions"))
  for (const path of ["/api/health", "/api/members"]) yield* Console.log(path, (yield* get(path)).status)
})

// the nodes have their own sockets, so a network of the program that loses everything does not affect them
const deadNetwork = Layer.provide(FaultInjection.layer({ faults: { loss: 1 } }), Network.layerMemory())

await Effect.runPromise(program.pipe(Effect.scoped, Effect.provide(deadNetwork), Logger.withMinimumLogLevel(LogLevel.None)))
  .finally(() => rmSync(folder, { recursive: true }))
/* prints
InvalidSettings 1
InvalidSettings 1
InvalidSettings 1
held: 1 2 3
found: tonight
members: a voter b voter c voter
/healthz 200
/metrics 401
has metrics: true
/api/health 200
/api/members 200
*/
