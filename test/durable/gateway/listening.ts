import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as HttpRouter from "@effect/platform/HttpRouter"
import * as HttpServer from "@effect/platform/HttpServer"
import { Layer } from "effect"

export const listening = (server, app) =>
  HttpServer.serve(HttpRouter.mountApp(HttpRouter.empty, "/actors", app)).pipe(
    Layer.provide(NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0 }))
  )
