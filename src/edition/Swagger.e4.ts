import * as Effect from "effect/Effect"
import * as HttpApiSwagger from "effect/http-api/HttpApiSwagger"
import * as HttpRouter from "effect/http/HttpRouter"
import type { App } from "./Endpoints.js"
import type { make } from "./HttpApis.js"

export const pageOf = (api: ReturnType<typeof make>): App<unknown> =>
  Effect.flatten(HttpRouter.toHttpEffect(HttpApiSwagger.layer(api)))
