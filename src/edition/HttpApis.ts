/** Builds and serves an HttpApi whose endpoints are known only at run time. The casts replace its static types. */
import * as HttpApi from "@effect/platform/HttpApi"
import * as HttpApiBuilder from "@effect/platform/HttpApiBuilder"
import * as HttpApiEndpoint from "@effect/platform/HttpApiEndpoint"
import { HttpApiDecodeError } from "@effect/platform/HttpApiError"
import * as HttpApiGroup from "@effect/platform/HttpApiGroup"
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import * as OpenApi from "@effect/platform/OpenApi"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import type { App, Endpoint, Groups, Handlers } from "./Endpoints.js"

type Erased = HttpApiEndpoint.HttpApiEndpoint<string, "POST", object, object, never, never, unknown, unknown>
type Group = HttpApiGroup.HttpApiGroup<string, Erased>
type Api = HttpApi.HttpApi<string, Group, unknown>

const erased = (endpoint: unknown) => endpoint as Erased

const endpointOf = (name: string, { errors, method, openApi, params, path, payload, query, success }: Endpoint) => {
  const answer = typeof success === "string" ? HttpApiSchema.Uint8Array({ contentType: success }) : success
  let self = erased(HttpApiEndpoint.make(method)(name, path))
  for (const one of [answer].flat()) self = erased(self.addSuccess<Schema.Schema.AnyNoContext>(one))
  if (params !== undefined) self = erased(self.setPath(params as never))
  if (query !== undefined) self = erased(self.setUrlParams(query as never))
  if (payload !== undefined) self = erased(self.setPayload(payload as never))
  for (const [status, schema] of errors) self = erased(self.addError(schema, { status }))
  return self.annotate(OpenApi.Override, openApi)
}

export const make = (name: string, groups: Groups): Api =>
  Object.entries(groups).reduce(
    (api, [group, endpoints]) =>
      api.add(
        Object.entries(endpoints).reduce(
          (self, entry) => self.add(endpointOf(...entry)),
          HttpApiGroup.make(group) as unknown as Group
        )
      ),
    // `onInvalid` replaces the error that each HttpApi declares
    Object.assign(HttpApi.make(name), { errorSchema: Schema.Never }) as unknown as Api
  )

/** The app has a router of its own, and fails for an unknown route. */
export const toApp = <R>(
  api: Api,
  { handle, onInvalid }: Handlers<R>
): Effect.Effect<App<unknown, R>, never, Scope> => {
  const groups = Object.values(api.groups).map(({ endpoints, identifier }) =>
    HttpApiBuilder.group(
      api,
      identifier,
      (none) =>
        Object.keys(endpoints).reduce((handlers, name) =>
          handlers.handleRaw(
            name,
            ({ path, request, urlParams }) => handle(identifier, name, { params: path, query: urlParams, request })
          ) as never, none) as never
    )
  )
  const parts = Layer.mergeAll(HttpApiBuilder.api(api), HttpApiBuilder.Router.Live, HttpApiBuilder.Middleware.layer)
  const built = Layer.build(Layer.fresh(Layer.provide(parts, Layer.mergeAll(Layer.empty, ...groups))))
  return Effect.map(
    Effect.flatMap(built, (context) => Effect.provide(HttpApiBuilder.httpApp, context)),
    Effect.catchAll((error: unknown) =>
      error instanceof HttpApiDecodeError ? Effect.succeed(onInvalid(error.issues)) : Effect.fail(error)
    )
  ) as never
}
