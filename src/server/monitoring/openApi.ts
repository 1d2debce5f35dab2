/** Describes the API at `/openapi.json`, and for browsers at `/docs`. This file is loaded for the first such request. */
import * as Effect from "effect/Effect"
import * as OpenApi from "effect/http-api/OpenApi"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { statusOf } from "../../cluster/contract/Annotations.js"
import { BadRequest, Forbidden, type Group, groups, type Route, Unauthorized } from "../../cluster/contract/api.js"
import type { Endpoint } from "../../cluster/http/Endpoints.js"
import * as HttpApis from "../../cluster/http/HttpApis.js"
import { version } from "../../core/internal/version.js"

const endpointOf = (route: Route): Endpoint => {
  const { description, gives, successes, takes } = route
  const errors = new Set([BadRequest, Unauthorized, Forbidden, ...route.errors])
  const schema = takes?.startsWith("text/") ? { type: "string" } : { type: "string", format: "binary" }
  return {
    method: route.method,
    path: route.url,
    params: route.path,
    query: route.urlParams,
    payload: route.payload,
    success: gives ?? successes,
    errors: [...errors].map((error) => [statusOf(error), error]),
    openApi: {
      ...description !== undefined && { description },
      ...takes !== undefined && { requestBody: { required: true, content: { [takes]: { schema } } } }
    }
  }
}

const endpointsOf = ({ routes }: Group) =>
  Object.fromEntries(Object.entries(routes).map(([name, route]) => [name, endpointOf(route)]))

const api = HttpApis.make(
  "synod",
  Object.fromEntries(Object.entries(groups).map(([name, group]) => [name, endpointsOf(group)]))
).annotate(OpenApi.Override, {
  info: { title: "Synod node", version, description: "One member of a replicated, linearizable key-value store." },
  tags: Object.entries(groups).map(([name, { description }]) => ({ name, description }))
})

export const document = OpenApi.fromApi(api)

export const json = HttpServerResponse.jsonUnsafe(document)

export const page = Effect.promise(() => import("./swagger.js")).pipe(
  Effect.flatMap(({ pageOf }) => pageOf(api)),
  Effect.provideService(
    HttpServerRequest.HttpServerRequest,
    HttpServerRequest.fromWeb(new Request("http://localhost/docs"))
  ),
  Effect.orDie
)
