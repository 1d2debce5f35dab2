/** The server of an application that has an HttpApi of its own, and the API for operators under /admin. */
import { HttpApi, HttpApiBuilder, HttpApiEndpoint, HttpApiGroup } from "@effect/platform"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as HttpRouter from "@effect/platform/HttpRouter"
import { Effect, Layer, Schema } from "effect"
import { ActorAdmin } from "synod/durable"

const api = HttpApi.make("shop").add(
  HttpApiGroup.make("shop").add(HttpApiEndpoint.get("own", "/own").addSuccess(Schema.String))
)

export const mounted = (server, options) =>
  HttpApiBuilder.serve().pipe(
    Layer.provide(
      HttpApiBuilder.Router.use((router) =>
        Effect.flatMap(
          ActorAdmin.make(options),
          (app) => router.concat(HttpRouter.mountApp(HttpRouter.empty, "/admin", app))
        )
      )
    ),
    Layer.provide(HttpApiBuilder.api(api)),
    Layer.provide(HttpApiBuilder.group(api, "shop", (handlers) => handlers.handle("own", () => Effect.succeed("own")))),
    Layer.provide(NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0 }))
  )
