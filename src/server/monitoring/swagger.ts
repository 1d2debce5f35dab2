/** The page of Swagger for an HttpApi. Its script takes 10 MB of memory, so import this file only for a request. */
import * as Effect from "effect/Effect"
import * as HttpApiSwagger from "effect/http-api/HttpApiSwagger"
import * as HttpRouter from "effect/http/HttpRouter"
import type { App } from "../../cluster/http/Endpoints.js"
import type { make } from "../../cluster/http/HttpApis.js"

/** Answers a request for `/docs`. */
export const pageOf = (api: ReturnType<typeof make>): App<unknown> =>
  Effect.flatten(HttpRouter.toHttpEffect(HttpApiSwagger.layer(api)))
