// Two clients of a gateway see each other at an actor, until one leaves.
import { Effect, Layer, Logger, LogLevel, Schema } from "effect"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { Actor, ActorGateway, DurableActor, DurableActors } from "synod"
import { ActorStore } from "synod/durable"
import * as ActorClient from "synod/gateway/ActorClient"
import { WebSocket } from "ws"

class Post extends Actor.Message("Post") {}
const Room = DurableActor.make("Room", { messages: [Post], state: Schema.Int, initial: () => 0 })
  .on({ Post: (count) => count + 1 })
const Rooms = DurableActor.expose(Room, { messages: [Post], presence: Schema.Struct({ typing: Schema.Boolean }) })

type Entry = ActorClient.PresenceEntry<{ readonly typing: boolean }>

const textOf = ({ isOwn, user, value }: Entry) => `${isOwn ? "own" : "other"} tab of ${user}, typing: ${value.typing}`

const meet = async (url: string) => {
  const connect = () => ActorClient.connect({ url, WebSocket, timeout: "2 minutes" })
  const first = connect()
  const second = connect()
  const here = first.presence(Rooms, "lobby")
  const there = second.presence(Rooms, "lobby")
  const print = async (count: number) => {
    while (here.getSnapshot().entries.length !== count) await new Promise((resolve) => setTimeout(resolve, 20))
    console.log(here.getSnapshot().entries.map(textOf).sort().join("; "))
  }

  here.subscribe(() => {})
  there.subscribe(() => {})
  here.set({ typing: false })
  there.set({ typing: true })
  await print(2)
  second.close()
  await print(1)
  first.close()
}

const program = Effect.gen(function*() {
  const listener = yield* ActorGateway.makeListener([Rooms], {
    authenticate: () => ({ id: "ann" }),
    authorize: () => true,
    prefix: "/actors"
  })
  const server = createServer(listener).on("upgrade", listener.upgrade)
  yield* Effect.promise(async () => {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
    await meet(`http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`)
    server.closeAllConnections()
    server.close()
  })
})

const node = Layer.provide(DurableActors.layer([Room]), ActorStore.layerMemory)
await Effect.runPromise(Logger.withMinimumLogLevel(Effect.provide(Effect.scoped(program), node), LogLevel.None))
/* prints
other tab of ann, typing: true; own tab of ann, typing: false
own tab of ann, typing: false
*/
