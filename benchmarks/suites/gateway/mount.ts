/** Serves an HTTP app under `/actors`, in Effect's server. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import type * as Effect from "effect/Effect"
import * as HttpRouter from "effect/http/HttpRouter"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import type { Server } from "node:http"

export const mount = <E, R>(app: Effect.Effect<HttpServerResponse, E, R>, newServer: () => Server, port: number) => {
  const routes = HttpRouter.use((router) => router.prefixed("/actors").add("*", "/*", app))
  return Layer.provide(
    HttpRouter.serve(routes, { disableLogger: true }),
    NodeHttpServer.layer(newServer, { host: "127.0.0.1", port })
  )
}
