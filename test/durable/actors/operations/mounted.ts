/** The server of an application that has an HttpApi of its own, and the API for operators under /admin. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { Effect, Layer } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { ActorAdmin } from "synod/durable"

export const mounted = (server, options) =>
  HttpRouter.serve(Layer.mergeAll(
    HttpRouter.add("GET", "/own", HttpServerResponse.text("own")),
    HttpRouter.use((router) =>
      Effect.flatMap(ActorAdmin.make(options), (app) => router.prefixed("/admin").add("*", "/*", app))
    )
  )).pipe(Layer.provide(NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0 })))
