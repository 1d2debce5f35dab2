/** Serves an HTTP app under `/actors`, in Effect's server. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import type * as HttpApp from "@effect/platform/HttpApp"
import * as HttpRouter from "@effect/platform/HttpRouter"
import * as HttpServer from "@effect/platform/HttpServer"
import * as Layer from "effect/Layer"
import type { Server } from "node:http"

export const mount = <E, R>(app: HttpApp.Default<E, R>, newServer: () => Server, port: number) =>
  Layer.provide(
    HttpServer.serve(HttpRouter.mountApp(HttpRouter.empty, "/actors", app)),
    NodeHttpServer.layer(newServer, { host: "127.0.0.1", port })
  )
