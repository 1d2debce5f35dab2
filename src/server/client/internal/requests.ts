/**
 * Derives requests from the routes of the contract.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as HttpBody from "effect/http/HttpBody"
import type * as HttpClient from "effect/http/HttpClient"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import type { HttpClientResponse } from "effect/http/HttpClientResponse"
import * as Schema from "effect/Schema"
import { statusOf } from "../../../cluster/contract/Annotations.js"
import { keyRoutes } from "../../../cluster/contract/keys.js"
import { lockRoutes } from "../../../cluster/contract/locks.js"
import type { PartOf, Route } from "../../../cluster/contract/terms.js"
import { BadRequest, Forbidden, Unauthorized } from "../ClientError.js"
import type { Foreign } from "./failures.js"
import { invalid, Unreadable } from "./failures.js"
import { statusError } from "./httpErrors.js"

type Parts = "path" | "payload" | "urlParams"

/** The encoded form of a path or a query. */
type Texts = Record<string, string>

type Request<R extends Route> = (
  parts: { readonly [Part in Parts & keyof R]: PartOf<R, Part> }
) => Effect.Effect<PartOf<R, "successes">, PartOf<R, "errors"> | BadRequest | Forbidden | Foreign | Unauthorized>

/** Reads the body as the contract has it for the status. A status that the route does not have is from a proxy. */
const read = (route: Route, response: HttpClientResponse): Effect.Effect<unknown, unknown> => {
  const hasStatus = (schema: Schema.Codec<unknown, unknown>) => statusOf(schema) === response.status
  const success = route.successes.find(hasStatus)
  const schema = success ?? [Unauthorized, Forbidden, BadRequest, ...route.errors].find(hasStatus)
  if (schema === undefined) return Effect.fail(statusError(response))
  const decode = Schema.decodeUnknownEffect(schema)
  const body = Effect.flatMap(
    response.text,
    (text) =>
      Effect.try({ try: (): unknown => JSON.parse(text), catch: (cause) => cause }).pipe(
        Effect.flatMap((json) => decode(json)),
        Effect.mapError((cause) => new Unreadable({ cause }))
      )
  )
  return success === undefined ? Effect.flatMap(body, Effect.fail) : body
}

const request = <R extends Route>(http: HttpClient.HttpClient, route: R): Request<R> => {
  const encode = (part: Parts, value: unknown) => {
    const schema = route[part]
    return schema === undefined ? Effect.void : Effect.mapError(Schema.encodeUnknownEffect(schema)(value), invalid)
  }
  const send = (parts: { readonly [Part in Parts]?: unknown }): Effect.Effect<unknown, unknown> =>
    Effect.gen(function*() {
      const path = (yield* encode("path", parts.path)) as Texts
      const payload: unknown = yield* encode("payload", parts.payload)
      const url = route.url.replaceAll(/:(\w+)/g, (_, name: string) => path[name]!)
      const response = yield* http.execute(
        HttpClientRequest.make(route.method)(url, {
          urlParams: (yield* encode("urlParams", parts.urlParams)) as Texts,
          ...payload !== undefined && { body: HttpBody.text(JSON.stringify(payload), "application/json") }
        })
      )
      return yield* read(route, response)
    })
  return send as Request<R>
}

/** Returns a function for each route. */
export const requests = <Routes extends Record<string, Route>>(http: HttpClient.HttpClient, routes: Routes) =>
  Object.fromEntries(Object.entries(routes).map(([name, route]) => [name, request(http, route)])) as unknown as {
    readonly [Name in keyof Routes]: Request<Routes[Name]>
  }

export const apiOf = (http: HttpClient.HttpClient) => ({
  keys: requests(http, keyRoutes),
  locks: requests(http, lockRoutes)
})
