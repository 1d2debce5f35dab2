/** Builds and serves an HttpApi whose endpoints are known only at run time. The casts replace its static types. */
import * as Effect from "effect/Effect"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import { HttpApiSchemaError } from "effect/http-api/HttpApiError"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import * as HttpRouter from "effect/http/HttpRouter"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import { listIssues } from "../../network/codec/tree/issues.js"
import type { App, Endpoint, Groups, Handlers } from "./Endpoints.js"

type Group = HttpApiGroup.HttpApiGroup<string, ReturnType<typeof endpointOf>>
type Api = HttpApi.HttpApi<string, Group>

const endpointOf = (name: string, { errors, method, openApi, params, path, payload, query, success }: Endpoint) =>
  HttpApiEndpoint.make(method)(name, path, {
    params,
    query,
    payload,
    success: typeof success === "string"
      ? Schema.Uint8Array.pipe(HttpApiSchema.asUint8Array({ contentType: success }))
      : success,
    error: errors.map(([status, schema]) => schema.pipe(HttpApiSchema.status(status)))
  } as never).annotate(OpenApi.Override, openApi)

export const make = (name: string, groups: Groups): Api =>
  Object.entries(groups).reduce(
    (api, [group, endpoints]) =>
      api.add(
        Object.entries(endpoints).reduce(
          (self, entry) => self.add(endpointOf(...entry)),
          HttpApiGroup.make(group) as unknown as Group
        )
      ),
    HttpApi.make(name) as unknown as Api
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
        Object.keys(endpoints).reduce(
          (handlers, name) =>
            handlers.handleRaw(name, (request) => handle(identifier, name, request as never) as never) as never,
          none
        ) as never
    )
  )
  return Effect.map(
    HttpRouter.toHttpEffect(Layer.provide(HttpApiBuilder.layer(api), Layer.mergeAll(Layer.empty, ...groups))),
    Effect.catchDefect((defect) =>
      HttpApiSchemaError.is(defect) && defect.kind !== "Body"
        ? Effect.succeed(onInvalid(listIssues(defect.cause.issue)))
        : Effect.die(defect)
    )
  ) as never
}
