// A node with a gateway, for any runtime. It prints the ports of two servers: one of Effect,
// and one of node:http. SIGTERM stops it, and the variables SYNOD_* choose its store.
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Schema } from "effect"
import { HttpServer } from "effect/http"
import { once } from "node:events"
import { createServer } from "node:http"
import { Actor, ActorGateway, ActorNode, DurableActor } from "synod"

class Deposit extends Actor.Request("Deposit", { success: Schema.Int }) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}

const Account = DurableActor.make("Account", { messages: [Deposit, Balance], state: Schema.Int, initial: () => 0 })
const AccountLive = Account.on({
  Deposit: (balance) => Actor.reply(balance + 1, balance + 1),
  Balance: (balance) => Actor.reply(balance, balance)
})
const exposed = [DurableActor.expose(Account, { messages: [Deposit], views: [Balance] })]
const rules = { authenticate: () => ({ id: "ann" }), authorize: () => true }

const main = Effect.gen(function*() {
  const ofEffect = createServer()
  // without this limit, a stop that waits for its streams would succeed after 20 seconds
  const options = { host: "127.0.0.1", port: 0, gracefulShutdownTimeout: "1 hour" }
  const app = yield* ActorGateway.make(exposed, rules)
  yield* Layer.build(Layer.provide(HttpServer.serve(app), NodeHttpServer.layer(() => ofEffect, options)))

  const listener = yield* ActorGateway.makeListener(exposed, rules)
  const plain = createServer(listener).on("upgrade", listener.upgrade).listen(0, "127.0.0.1")
  yield* Effect.promise(() => once(plain, "listening"))
  yield* Effect.addFinalizer(() => Effect.promise(() => new Promise((done) => plain.close(done))))

  console.log(`ports ${ofEffect.address().port} ${plain.address().port}`)
  yield* Effect.never
})

NodeRuntime.runMain(Effect.provide(Effect.scoped(main), ActorNode.layer([AccountLive])))
