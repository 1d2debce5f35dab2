/** Describes the API at `/openapi.json`, and for browsers at `/docs`. This file is loaded for the first such request. */
import * as HttpServerRequest from "@effect/platform/HttpServerRequest"
import * as HttpServerResponse from "@effect/platform/HttpServerResponse"
import * as OpenApi from "@effect/platform/OpenApi"
import * as Effect from "effect/Effect"
import { BadRequest, Forbidden, type Group, groups, type Route, Unauthorized } from "../../cluster/contract/api.js"
import { version } from "../../core/internal/version.js"
import { statusOf } from "../../edition/Annotations.js"
import type { Endpoint } from "../../edition/Endpoints.js"
import * as HttpApis from "../../edition/HttpApis.js"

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

export const json = HttpServerResponse.unsafeJson(document)

export const page = Effect.promise(() => import("../../edition/Swagger.js")).pipe(
  Effect.flatMap(({ pageOf }) => pageOf(api)),
  Effect.provideService(
    HttpServerRequest.HttpServerRequest,
    HttpServerRequest.fromWeb(new Request("http://localhost/docs"))
  ),
  Effect.orDie
)
