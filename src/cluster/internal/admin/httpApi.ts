/** The HttpApi of the routes, and its OpenAPI document. */
import * as OpenApi from "effect/http-api/OpenApi"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import { version } from "../../../core/internal/version.js"
import { type Route, routes, statuses } from "../../contract/actors/api.js"
import type { Endpoint } from "../../http/Endpoints.js"
import * as HttpApis from "../../http/HttpApis.js"

const errors = Object.entries(statuses).map(([tag, status]) =>
  [status, Schema.Struct({ _tag: Schema.Literal(tag), message: Schema.String })] as const
)

const endpointOf = ({ input, method, needs, path, success, summary }: Route): Endpoint => ({
  method,
  path,
  ...Object.keys(input.fields).length === 0 ? {} : method === "GET" ? { query: input } : { payload: input },
  success,
  errors: errors.filter(([status]) => needs !== "nothing" || status === statuses.Unavailable),
  openApi: { summary, security: needs === "nothing" ? [] : [{ token: needs === "token" ? [] : [needs] }] }
})

export const httpApi = HttpApis.make("synod-actors", { actors: Record.map(routes, endpointOf) })

export const openApi = (): unknown => {
  const document = OpenApi.fromApi(httpApi)
  return {
    ...document,
    info: { title: "Durable actors of Synod", version },
    servers: [{ url: "." }], // it is also right under a prefix
    components: { ...document.components, securitySchemes: { token: { type: "http", scheme: "bearer" } } }
  }
}
