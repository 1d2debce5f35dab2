/**
 * The app for operators. Only the exact path of a route reaches the HttpApi, and only with the token that it needs. So
 * no body is read for a stranger. Probes and the page take no place among the requests in flight.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import type { Scope } from "effect/Scope"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import {
  type Failure,
  type Input,
  type Name,
  type Output,
  type Route,
  routes,
  statuses
} from "../../contract/actors/api.js"
import type { App } from "../../http/Endpoints.js"
import * as HttpApis from "../../http/HttpApis.js"
import { permits, type Token, type Tokens } from "../../http/tokens.js"
import { httpApi } from "./httpApi.js"
import { page } from "./page.js"
import { checkQuery, invalid, readBody } from "./requests.js"

/** Who has sent a request. */
export interface Client {
  readonly token: Token
  /** Fails if the token no longer permits the request. */
  readonly check: Effect.Effect<unknown, Failure>
}

export type Handlers = {
  readonly [N in Name]: (
    input: Input<N>,
    client: Client
  ) => Effect.Effect<Output<N, Response.HttpServerResponse>, Failure, Scope>
}

const CurrentClient = Context.Service<Client>("synod/ActorAdmin/Client")

/** For each right apart, so that waiting reads and asks never keep out the change that frees them, or the metrics. */
const maxInFlight = { nothing: Infinity, token: 16, read: 64, ask: 32, write: 32, backup: 8, admin: 8 }

const byPath = new Map<string, Route>(Object.values(routes).map((route) => [route.path, route]))

const fail = (_tag: Failure["_tag"], message: string) => Effect.fail<Failure>({ _tag, message })

const responseOf = ({ _tag, message }: Failure, headers: Record<string, string> = {}) =>
  Response.jsonUnsafe(
    { _tag, message },
    { status: statuses[_tag], headers: _tag === "Unauthorized" ? { "www-authenticate": "Bearer" } : headers }
  )

export const appOf = (handlers: Handlers, tokens: Tokens): Effect.Effect<App, never, Scope> =>
  Effect.gen(function*() {
    const api = yield* HttpApis.toApp(httpApi, {
      onInvalid: (issues) => responseOf(invalid(issues)),
      handle: (_, endpoint, { query, request }) =>
        Effect.gen(function*() {
          const name = endpoint as Name // the HttpApi has the names of the table
          const input = routes[name].method === "GET" ? query : yield* readBody(routes[name], request)
          return yield* handlers[name](input as never, yield* CurrentClient) // its Schema has decoded it
        })
    })
    const places = { ...maxInFlight }
    const enter = (kind: keyof typeof places) =>
      Effect.acquireRelease(
        Effect.suspend(() =>
          places[kind] > 0
            ? Effect.succeed(places[kind]--)
            : fail("Unavailable", "too many requests are in flight; nothing was executed")
        ),
        () => Effect.sync(() => places[kind]++)
      )
    return Effect.gen(function*() {
      const request = yield* HttpServerRequest
      const [, path = "", query = ""] = /^([^?]*)\??(.*)$/s.exec(request.url) ?? []
      const method = request.method === "HEAD" ? "GET" : request.method
      if (method === "GET" && (path === "/" || path === "")) {
        return Response.setHeaders(Response.html(page.html), page.headers)
      }
      const route = byPath.get(path)
      if (route === undefined) {
        return yield* fail("NotFound", "there is no such route; openapi.json lists all")
      }
      if (method !== route.method) {
        return responseOf(
          { _tag: "MethodNotAllowed", message: `${path} takes ${route.method}` },
          { allow: route.method }
        )
      }
      const check = Effect.suspend(() => authorize(route, tokens.find(request.headers["authorization"])))
      const token = yield* check
      if (path.startsWith("/api/")) yield* checkQuery(route, query)
      yield* enter(route === routes.ask ? "ask" : route.needs)
      return yield* Effect.orDie(Effect.provideService(api, CurrentClient, { token, check }))
    }).pipe(
      Effect.catch((failure) => Effect.succeed(responseOf(failure))),
      Effect.catchDefect((defect) =>
        Effect.as(
          ObservedLog.error("synod: a request of an operator has failed", Cause.die(defect)),
          responseOf({ _tag: "InternalError", message: "the request has failed; the log of the node says why" })
        )
      ),
      Effect.map(Response.setHeaders({ "cache-control": "no-store", "x-content-type-options": "nosniff" })),
      Effect.interruptible
    )
  })

const authorize = ({ needs }: Route, token: Token | undefined): Effect.Effect<Token, Failure> => {
  if (needs === "nothing") return Effect.succeed(token ?? { name: "", grants: [] })
  if (token === undefined) return fail("Unauthorized", "this node needs a valid token: Authorization: Bearer ...")
  if (needs === "token" || permits(token.grants, needs, "")) return Effect.succeed(token)
  const note = token.grants.some(({ prefix }) => prefix)
    ? ". A role that is limited to a key prefix does not count"
    : ""
  return fail("Forbidden", `the token ${JSON.stringify(token.name)} needs the role ${needs}${note}`)
}
