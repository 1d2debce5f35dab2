// The gateway beside @fastify/websocket. The process ends only if both servers close.
import websocket from "@fastify/websocket"
import { Effect } from "effect"
import Fastify from "fastify"
import assert from "node:assert/strict"
import { once } from "node:events"
import { ActorGateway, DurableActor } from "synod"
import * as ActorClient from "synod/gateway/ActorClient"
import { Add, Counter, runtime } from "./counter.js"

const Counters = DurableActor.expose(Counter, { messages: [Add] })

const check = async (listener, hasUpgrade) => {
  const fastify = Fastify()
  if (hasUpgrade) fastify.server.on("upgrade", listener.upgrade)
  await fastify.register(websocket)
  fastify.get("/own", { websocket: true }, (socket) => socket.send("hello"))
  const serve = (request, reply) => listener(request.raw, reply.hijack().raw)
  fastify.all("/actors/*", { onRequest: serve }, serve)
  const url = await fastify.listen({ host: "127.0.0.1", port: 0 })

  const [{ data }] = await once(new WebSocket(`${url}/own`), "message")
  assert.equal(data, "hello")

  const frames = []
  class Recording extends WebSocket {
    constructor(...all) {
      super(...all)
      this.addEventListener("message", (frame) => frames.push(frame.data))
    }
  }
  const client = ActorClient.connect({ url: `${url}/actors`, token: "ann", WebSocket: Recording, timeout: 60_000 })
  assert.equal(await client.ask(Counters, String(hasUpgrade), new Add({ note: "" })), 1)
  assert.notEqual(frames.length, 0)

  await fastify.close()
  await client.close()
}

await runtime.runPromise(Effect.scoped(Effect.gen(function*() {
  const rules = { authenticate: () => Effect.succeed({ id: "ann" }), authorize: () => true }
  const listener = yield* ActorGateway.makeListener([Counters], { ...rules, prefix: "/actors" })
  for (const hasUpgrade of [false, true]) yield* Effect.promise(() => check(listener, hasUpgrade))
})))
await runtime.dispose()
