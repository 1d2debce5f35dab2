/** The page of Swagger for an HttpApi. Its script takes 10 MB of memory, so import this file only for a request. */
import * as HttpApi from "@effect/platform/HttpApi"
import * as HttpApiBuilder from "@effect/platform/HttpApiBuilder"
import * as HttpApiSwagger from "@effect/platform/HttpApiSwagger"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { App } from "./Endpoints.js"
import type { make } from "./HttpApis.js"

/** Answers a request for `/docs`. */
export const pageOf = (api: ReturnType<typeof make>): App<unknown> =>
  Effect.provide(
    Effect.flatten(HttpApiBuilder.Router.router),
    HttpApiSwagger.layer().pipe(
      Layer.provideMerge(HttpApiBuilder.Router.Live),
      // the page reads only the description of the API
      Layer.provide(Layer.succeed(HttpApi.Api, { api: api as never, context: Context.empty() }))
    )
  ) as App<unknown> // the page needs none of the services for files
