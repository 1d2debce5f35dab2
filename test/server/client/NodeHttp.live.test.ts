/** Batches through `NodeHttp`, and what the client makes of each answer. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Deferred, Effect, Exit, Fiber, identity, Layer, Option, Result, Scope } from "effect"
import { HttpClient, HttpClientRequest } from "effect/http"
import * as Http from "node:http"
import type { AddressInfo } from "node:net"
import { Client } from "synod/client"
import * as NodeHttp from "synod/client/NodeHttp"
import { Tokens } from "synod/cluster/http/tokens"
import { freePort } from "../../../benchmarks/harness/Ports.js"
import { authority, loopback, member } from "../../network/certificates.js"
import { quiet } from "../../services/support.js"
import { serveStore } from "../realStore.js"

type Derive = (http: HttpClient.HttpClient) => HttpClient.HttpClient

const connect = (options: Client.Options, derive: Derive = identity, tls?: NodeHttp.Options) =>
  Effect.gen(function*() {
    const http = Context.get(yield* Layer.build(NodeHttp.layer(tls)), HttpClient.HttpClient)
    return yield* Effect.provideService(Client.make({ timeout: 1, ...options }), HttpClient.HttpClient, derive(http))
  })

type Respond = (response: Http.ServerResponse) => void

/** A server on loopback, and the requests that it got. */
const serve = (respond: Respond) =>
  Effect.gen(function*() {
    const requests: Array<{ readonly url: string | undefined; readonly headers: object; readonly body: string }> = []
    const server = Http.createServer(async (request, response) => {
      const body = (await request.setEncoding("utf8").toArray()).join("")
      requests.push({ url: request.url, headers: { ...request.headers }, body })
      respond(response)
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => server.close().closeAllConnections())
    )
    return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
  })

const answer = (status: number, body = ""): Respond => (response) => void response.writeHead(status).end(body)
const refusal = (_tag: string, more = {}) => JSON.stringify({ _tag, executed: false, message: "no", ...more })

const outcomeOf = (client: Client.ClientService) =>
  Effect.match(client.put("ä", "😀"), {
    onSuccess: () => "done",
    onFailure: (error) => "reason" in error ? `${error._tag} ${error.reason}` : error._tag
  })

const cutOff: Respond = (response) =>
  void response.writeHead(200, { "content-length": 100 }).write("{", () => response.destroy())

describe("batches through NodeHttp", () => {
  it.live.each<{ readonly name: string; readonly respond: Respond; readonly is: string }>([
    { name: "outcomes", respond: answer(200, `{"outcomes":[true]}`), is: "done" },
    { name: "many chunks", respond: answer(200, `{"outcomes":[true]${" ".repeat(500_000)}}`), is: "done" },
    { name: "no JSON", respond: answer(200, "<html>"), is: "OutcomeUnknown Unreadable" },
    { name: "no content", respond: answer(204), is: "OutcomeUnknown Unreadable" },
    { name: "a redirect", respond: answer(307, "elsewhere"), is: "OutcomeUnknown Unreadable" },
    { name: "a refused token", respond: answer(401, refusal("Unauthorized")), is: "Unauthorized" },
    { name: "a full store", respond: answer(503, refusal("Unavailable", { reason: "Full" })), is: "Unavailable Full" },
    { name: "a proxy's refusal", respond: answer(429, "later"), is: "Unavailable Refused" },
    { name: "a proxy's failure", respond: answer(502, "<html>"), is: "OutcomeUnknown Unreadable" },
    { name: "an invalid status", respond: answer(999), is: "OutcomeUnknown Unreadable" },
    { name: "no response", respond: (response) => void response.destroy(), is: "OutcomeUnknown ConnectionLost" },
    { name: "half a response", respond: cutOff, is: "OutcomeUnknown" }
  ])(
    "gives the right outcome for $name",
    ({ is, respond }) =>
      Effect.gen(function*() {
        const { origin, requests } = yield* serve(respond)
        const options = { endpoints: [`${origin}/behind/a/proxy/`], token: "secret" }
        assert.include(yield* outcomeOf(yield* connect(options)), is)
        assert.strictEqual(requests[0]!.url, "/behind/a/proxy/batch")
        assert.deepInclude(requests[0]!.headers, { authorization: "Bearer secret" })
      })
  )

  it.live("reports that nothing was executed if no member listens", () =>
    Effect.gen(function*() {
      const client = yield* connect({ endpoints: [`http://127.0.0.1:${yield* Effect.promise(freePort)}`] })
      assert.strictEqual(yield* outcomeOf(client), "Unavailable Unreachable")
    }))

  it.live("passes the middleware of a derived HttpClient", () =>
    Effect.gen(function*() {
      const { origin, requests } = yield* serve(answer(200, `{"outcomes":[true]}`))
      const marking = HttpClient.mapRequest(HttpClientRequest.setHeader("mark", "1"))
      yield* outcomeOf(yield* connect({ endpoints: [origin] }, marking))
      assert.deepInclude(requests[0]!.headers, { mark: "1" })
    }))

  it.live("closes the connection of a request that is given up, and fails after its layer has closed", () =>
    Effect.gen(function*() {
      const [arrived, left] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
      const { origin } = yield* serve((response) => {
        response.on("close", () => Deferred.doneUnsafe(left, Effect.void))
        Deferred.doneUnsafe(arrived, Effect.void)
      })
      const [ofLayer, ofClient] = [yield* Scope.make(), yield* Scope.make()]
      const context = yield* Layer.buildWithScope(NodeHttp.layer(), ofLayer)
      const make = Effect.provide(Client.make({ endpoints: [origin] }), context)
      const outcome = yield* Effect.forkChild(outcomeOf(yield* Scope.provide(make, ofClient)))
      yield* Deferred.await(arrived)
      yield* Scope.close(ofClient, Exit.void)
      yield* Deferred.await(left)
      assert.strictEqual(yield* Fiber.join(outcome), "OutcomeUnknown Closed")
      yield* Scope.close(ofLayer, Exit.void)
      assert.strictEqual(yield* outcomeOf(yield* make), "OutcomeUnknown ConnectionLost")
    }))

  it.live("reaches a member that asks for a token and a certificate", () =>
    quiet(Effect.gen(function*() {
      const token = "shop-shop-shop-shop"
      const grants = [{ role: "write", prefix: "stock/" }]
      const tokens = Result.getOrThrow(Tokens.parse(JSON.stringify([{ name: "shop", token, grants }])))
      const { port } = yield* serveStore({}, { tokens, certificates: { ...loopback, ca: authority } })
      const endpoints = [`https://127.0.0.1:${port}`]
      const client = yield* connect({ endpoints, token }, identity, { ...member, ca: loopback.cert })
      yield* client.put("stock/apples", "5")
      assert.deepEqual(yield* client.get("stock/apples"), Option.some("5"))
      assert.strictEqual((yield* client.list("stock/")).count, 1)
      assert.strictEqual(yield* outcomeOf(client), "Forbidden")
      const nameless = yield* connect({ endpoints, token }, identity, { ca: loopback.cert })
      assert.strictEqual((yield* Effect.flip(nameless.get("stock/apples")))._tag, "Unavailable")
    })))
})
