/**
 * The API as a page for browsers, at `/docs`. Its script takes 10 MB of memory, so it is loaded when the page is first
 * opened.
 */
import * as HttpApi from "@effect/platform/HttpApi"
import * as HttpApiBuilder from "@effect/platform/HttpApiBuilder"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/** Adds the route to those of the API. */
export const layer = HttpApiBuilder.Router.use((router) =>
  Effect.gen(function*() {
    const api = yield* HttpApi.Api
    const page = Effect.promise(() => import("@effect/platform/HttpApiSwagger")).pipe(
      Effect.flatMap((Swagger) =>
        Effect.flatMap(HttpApiBuilder.Router.router, (pages) => pages).pipe(
          Effect.provide(
            Swagger.layer().pipe(
              Layer.provideMerge(HttpApiBuilder.Router.Live),
              Layer.provide(Layer.succeed(HttpApi.Api, api))
            )
          )
        )
      )
    )
    yield* router.get("/docs", Effect.orDie(page))
  })
)
