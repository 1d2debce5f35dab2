/** The HTTP server of `synod explore`: a page for each state, at the path that names it. */
import * as Effect from "effect/Effect"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import type * as Scope from "effect/Scope"
import { serveApp } from "../../../cluster/http/appServer.js"
import { createServer, listen } from "../../../cluster/http/connections.js"
import type { App } from "../../../cluster/http/Endpoints.js"
import { formatAddress, isLoopback, parseAddress } from "../../../cluster/input/address.js"
import type { Explorer, Violation } from "../../../lab/explorer/Explorer.js"
import { longestPath } from "../../../lab/explorer/Explorer.js"
import { placeToHtml } from "../../../lab/explorer/Html.js"
import type { Address } from "../../../network/Network.js"
import type { BadInput } from "../../Errors.js"
import { printNote } from "../../Output.js"
import { stopSignal } from "../process/signals.js"

const host = "127.0.0.1"

/** Serves until a signal stops it, and prints the address on standard error. */
export const serve = (
  explorer: Explorer,
  port: number,
  violations: ReadonlyArray<Violation>
): Effect.Effect<void, BadInput, Scope.Scope> =>
  Effect.gen(function*() {
    const address = yield* make(explorer, port, violations)
    printNote(`synod: ${explorer.name} at http://${formatAddress(address)}/`)
    yield* stopSignal
  })

/** Listens until the Scope closes. */
export const make = (
  explorer: Explorer,
  port: number,
  violations: ReadonlyArray<Violation> = []
): Effect.Effect<Address, BadInput, Scope.Scope> =>
  Effect.gen(function*() {
    const server = createServer(64)
    yield* serveApp(server, app(explorer, violations))
    return yield* listen(server, { host, port }, "port")
  })

/**
 * Whether the request names another host. A page of another site, whose name was made to point to this machine, must
 * not read the model.
 */
const isForeign = (authority: string | undefined): boolean => {
  const address = parseAddress(authority === undefined || authority.includes(":") ? authority ?? "" : `${authority}:80`)
  return address === undefined || !isLoopback(address)
}

const app = (explorer: Explorer, violations: ReadonlyArray<Violation>): App =>
  Effect.map(HttpServerRequest.HttpServerRequest, ({ headers, method, url }) => {
    if (isForeign(headers["host"])) return refusal(403, "only requests to this machine by a loopback name are answered")
    if (method !== "GET" && method !== "HEAD") {
      return refusal(405, `${method} is not supported; use GET`, { allow: "GET, HEAD" })
    }
    const path = url.split("?")[0]!
    if (path === "/") return HttpServerResponse.empty({ status: 302, headers: { location: "/0" } })
    if (path.length > 16 * longestPath || !/^(\/\d{1,9})+$/.test(path)) {
      return refusal(404, "a path is the number of an initial state and then the numbers of events, such as /0/3/1")
    }
    try {
      const place = explorer.visit(path.slice(1).split("/").map(Number))
      return typeof place === "string" ? refusal(404, place) : HttpServerResponse.html(placeToHtml(place, violations))
    } catch (error) {
      return refusal(500, `the model threw: ${error instanceof Error ? error.message : String(error)}`)
    }
  })

const refusal = (
  status: number,
  reason: string,
  headers: { readonly [name: string]: string } = {}
): HttpServerResponse.HttpServerResponse => HttpServerResponse.text(`${reason}\n`, { status, headers })
