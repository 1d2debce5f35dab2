/** A gateway on a port of this machine, with its actors in memory. */
import { Effect, Layer } from "effect"
import { once } from "node:events"
import { createServer, request } from "node:http"
import { text } from "node:stream/consumers"
import { ActorStore, DurableActors } from "synod"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { rules } from "./desk.js"
import { listening } from "./listening.js"

export const forms = ["the app", "the listener"]

/** Serves a gateway below /actors. `onMade` gets the app or the listener. */
export const mounted = (form, server, exposed, options, onMade = (made) => made) =>
  form === "the app"
    ? Layer.unwrap(Effect.map(ActorGateway.make([exposed], options), (app) => listening(server, onMade(app))))
    : Layer.effectDiscard(Effect.gen(function*() {
      const listener = onMade(yield* ActorGateway.makeListener([exposed], { prefix: "/actors", ...options }))
      server.on("request", listener).on("upgrade", listener.upgrade).listen(0, "127.0.0.1")
      yield* Effect.addFinalizer(() => Effect.promise(() => new Promise((resolve) => server.close(resolve))))
      yield* Effect.promise(() => once(server, "listening"))
    }))

export const served = (behavior, exposed, options?, form = "the app") =>
  Effect.gen(function*() {
    const server = createServer()
    const all = { ...rules, limits: { maxRequestsPerSecond: 1e6 }, ...options }
    let app
    yield* mounted(form, server, exposed, all, (made) => app = made).pipe(
      Layer.provide(DurableActors.layer([behavior], { timeout: "1 minute" })),
      Layer.provide(ActorStore.layerMemory),
      Layer.build
    )
    const { port } = server.address()
    /** A body in an array is sent in chunks. */
    const open = (method, path, body?, more?) =>
      new Promise((resolve, reject) => {
        const headers = { authorization: "Bearer ann", ...more }
        const out = request({ host: "127.0.0.1", port, method, path: `/actors${path}`, headers }, resolve)
        if (Array.isArray(body)) body.forEach((piece) => out.write(piece))
        out.on("error", reject).end(Array.isArray(body) ? undefined : body)
      })
    const send = async (...args) => {
      const answer = await open(...args)
      return [answer.statusCode, JSON.parse(await text(answer))]
    }
    return { app, open, send, server, url: `http://127.0.0.1:${port}/actors` }
  })
