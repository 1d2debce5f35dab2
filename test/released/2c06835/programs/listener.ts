// A gateway inside a server of node:http, below a prefix and beside a route of the application.
import { Effect, Layer, Logger, LogLevel, Schema } from "effect"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { Actor, ActorGateway, DurableActor, DurableActors } from "synod"
import { ActorStore } from "synod/durable"
import * as ActorClient from "synod/gateway/ActorClient"

class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
  .on({ Add: (sum, { amount }) => Actor.reply(sum + amount, sum + amount) })
const Counters = DurableActor.expose(Counter, { messages: [Add] })

const program = Effect.gen(function*() {
  const listener = yield* ActorGateway.makeListener([Counters], {
    authenticate: () => ({ id: "ann" }),
    authorize: ({ id, user }) => id === user.id,
    prefix: "/actors"
  })
  const server = createServer((request, response) =>
    request.url === "/hello" ? response.end("hello") : listener(request, response)
  ).on("upgrade", listener.upgrade)

  yield* Effect.promise(async () => {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const client = ActorClient.connect({ url: `${origin}/actors`, fetch, timeout: "2 minutes" })
    for (const key of ["first", "first", "second"]) {
      console.log(`${key}: ${await client.ask(Counters, "ann", new Add({ amount: 5 }), { key })}`)
    }
    console.log(`bob: ${await client.ask(Counters, "bob", new Add({ amount: 5 })).catch(({ reason }) => reason)}`)
    console.log(await (await fetch(`${origin}/hello`)).text())
    client.close()
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  })
})

const node = Layer.provide(DurableActors.layer([Counter]), ActorStore.layerMemory)
await Effect.runPromise(Logger.withMinimumLogLevel(Effect.provide(Effect.scoped(program), node), LogLevel.None))
/* prints
first: 5
first: 5
second: 10
bob: Forbidden
hello
*/
