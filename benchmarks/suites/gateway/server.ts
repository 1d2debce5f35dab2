/** One node with a gateway, as an application mounts it. The arguments are its port, its kind and its folder. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { once } from "node:events"
import { createServer } from "node:http"
import { Actor, ActorNode, ActorStore, DurableActor } from "synod/durable"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { serve } from "../durable/serve.js"
import { mount } from "./mount.js"
import { report } from "./process.js"

const [port, kind, data] = process.argv.slice(2)

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
class Announce extends Actor.Request("Announce", { success: Schema.Int }) {}
class Count extends Actor.Request("Count", { success: Schema.Int }) {}

const Counter = DurableActor.make("Counter", {
  messages: [Add, Announce, Count],
  state: Schema.Int,
  events: Schema.Int,
  initial: () => 0
})

const CounterLive = Counter.on((self) => ({
  Add: (count) => Actor.reply(count + 1, count + 1),
  Announce: (count) => {
    self.publish(count + 1)
    return Actor.reply(count + 1, count + 1)
  },
  Count: (count) => Actor.reply(count, count)
}))

const Counters = DurableActor.expose(Counter, {
  messages: [Add, Announce],
  views: [Count],
  events: true,
  apply: { Count: (_, count) => count }
})

const rules: ActorGateway.Options<typeof Counters, ActorGateway.User> = {
  authenticate: ({ token }) => token === undefined ? undefined : { id: token },
  authorize: () => true
}

/** As with `direct`, the connections outlast the rounds of the other systems. */
const newServer = () => createServer({ keepAliveTimeout: 0 })

const asListener = Effect.gen(function*() {
  const listener = yield* ActorGateway.makeListener([Counters], { ...rules, prefix: "/actors" })
  const server = newServer().on("request", listener).on("upgrade", listener.upgrade)
  yield* Effect.promise(() => once(server.listen(Number(port), "127.0.0.1"), "listening"))
})

const asApp = Effect.gen(function*() {
  const app = yield* ActorGateway.make([Counters], rules)
  yield* Layer.build(mount(app, newServer, Number(port)))
})

const direct = serve(
  Number(port),
  (id, key) => Effect.flatMap(DurableActor.ref(Counter, id), (ref) => DurableActor.ask(ref, new Add(), { key }))
)

let reads = 0

const counted = <A, B, E>(read: (what: A) => Effect.Effect<B, E>) => (what: A) =>
  Effect.suspend(() => {
    reads++
    return read(what)
  })

await Effect.gen(function*() {
  // `ActorNode.layer` takes no other store, so this changes its own
  const store = yield* ActorStore.ActorStore
  if (kind === "idle") Object.assign(store, { get: counted(store.get), scan: counted(store.scan) })
  yield* kind === "direct" ? Effect.forkChild(direct) : kind === "app" ? asApp : asListener
  report(() => reads)
  return yield* Effect.never
}).pipe(
  Effect.scoped,
  Effect.provide(ActorNode.layer([CounterLive], { data, ...kind === "idle" && { sleepAfter: "2 seconds" } })),
  Effect.runPromise
)
