import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { Layer } from "effect"
import { HttpRouter } from "effect/http"

export const listening = (server, app) =>
  HttpRouter.serve(HttpRouter.use((router) => router.prefixed("/actors").add("*", "/*", app))).pipe(
    Layer.provide(NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0 }))
  )
