/** What was never sent is not executed, each error has its cause, and nothing waits for what time cannot cure. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Option, Stream } from "effect"
import { FetchHttpClient, HttpClient, HttpClientResponse } from "effect/http"
import { inspect } from "node:util"
import { Client } from "synod/client"
import * as NodeHttp from "synod/client/NodeHttp"
import { transportError } from "synod/server/client/internal/httpErrors"
import { authority, loopback, member, stranger } from "../../network/certificates.js"
import { going, quiet } from "../../services/support.js"
import { serveStore } from "../realStore.js"

const connect = (options: Client.Options, http: Layer.Layer<HttpClient.HttpClient>) =>
  Effect.flatMap(Layer.build(http), (context) => Effect.provide(Client.make(options), context))

/** The failures of each kind of operation. */
const failuresOf = (client: Client.ClientService) =>
  Effect.all({
    operations: Effect.all([
      Effect.flip(client.put("k", "v")),
      Effect.flip(client.get("k")),
      Effect.flip(client.transact({ success: [{ _tag: "Delete", key: "k" }] })),
      Effect.flip(client.locks.withLock("k", Effect.void)),
      Effect.flip(client.elections.whileLeading("k", "v", Effect.void))
    ]),
    streams: Effect.all([
      Effect.flip(Stream.runDrain(client.watch())),
      Effect.flip(Stream.runDrain(client.elections.observe("k")))
    ])
  })

describe("a failure of TLS", () => {
  const trusting = NodeHttp.layer({ ca: loopback.cert })
  it.live.each([
    { name: "an untrusted server", certificates: loopback, http: NodeHttp.layer(), says: /certificate/ },
    { name: "an untrusted server, by fetch", certificates: loopback, http: FetchHttpClient.layer, says: /certificate/ },
    { name: "another host", certificates: member, http: NodeHttp.layer({ ca: authority }), says: /cert/ },
    {
      name: "no client certificate",
      certificates: { ...loopback, ca: authority },
      http: trusting,
      says: /certificate/
    },
    {
      name: "a foreign client certificate",
      certificates: { ...loopback, ca: authority },
      http: NodeHttp.layer({ ...stranger, ca: loopback.cert }),
      says: /certificate/
    },
    { name: "a server without TLS", certificates: undefined, http: trusting, says: /TLS handshake/ }
  ])(
    "is not executed, has its cause, and ends each wait: $name",
    ({ certificates, http, says }) =>
      quiet(Effect.gen(function*() {
        const { port } = yield* serveStore({}, { certificates })
        const endpoints = [`https://127.0.0.1:${port}`, `https://127.0.0.1:${port}/`]
        const { operations, streams } = yield* failuresOf(yield* connect({ endpoints, timeout: "10 seconds" }, http))
        for (const error of operations) assert.deepInclude(error, { _tag: "Unavailable", reason: "Tls" })
        for (const error of streams) assert.strictEqual(error._tag, "Unauthorized")
        for (const error of [...operations, ...streams]) {
          assert.match(error.message, says)
          assert.isDefined(error.cause)
        }
      }))
  )

  it.live("at one member sends a write to the next one", () =>
    quiet(Effect.gen(function*() {
      const { origin, port, store } = yield* serveStore()
      const client = yield* connect({ endpoints: [`https://127.0.0.1:${port}`, origin] }, trusting)
      yield* client.put("k", "v")
      assert.deepEqual(yield* store.get("k"), Option.some("v"))
    })))
})

/** Members that give each request this answer, or fail it with this cause. */
const simulated = (answer: () => Response | object, token?: string) =>
  connect(
    { endpoints: ["http://a:1", "http://b:1"], timeout: "1 second", token, insecurePlainHttp: true },
    Layer.succeed(
      HttpClient.HttpClient,
      HttpClient.make((request) => {
        const cause = answer()
        return cause instanceof Response
          ? Effect.succeed(HttpClientResponse.fromWeb(request, cause))
          : Effect.fail(transportError(request, cause))
      })
    )
  )

describe("a client", () => {
  it.effect.each(["hidden\nlines", "hidden\0", "hidden-€"])(
    "sends nothing with the malformed token %j",
    (token) =>
      Effect.gen(function*() {
        const { operations, streams } = yield* failuresOf(yield* simulated(() => assert.fail("it was sent"), token))
        for (const error of [...operations, ...streams]) {
          assert.strictEqual(error._tag, "Unauthorized")
          assert.notInclude(inspect(error, { depth: 9 }), "hidden")
        }
      })
  )

  it.effect.each([
    { cause: { code: "ETIMEDOUT", syscall: "connect" }, is: "Unavailable" },
    { cause: { errors: [{ code: "ECONNREFUSED" }, { code: "CERT_HAS_EXPIRED" }] }, is: "Unavailable" },
    { cause: { code: "EHOSTUNREACH", syscall: "read" }, is: "OutcomeUnknown" },
    { cause: { code: "ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC" }, is: "OutcomeUnknown" }
  ])("reports $cause as $is", ({ cause, is }) =>
    going(
      Effect.gen(function*() {
        const error = yield* Effect.flip((yield* simulated(() => cause)).put("k", "v"))
        assert.strictEqual(error._tag, is)
        assert.strictEqual(error.cause, cause)
      }),
      100
    ))

  it.effect.each([
    { name: "a page", answer: () => new Response("<html>\n\n"), fails: true },
    { name: "status 404", answer: () => new Response("", { status: 404 }), fails: true },
    { name: "closed connections", answer: () => ({ code: "ECONNRESET" }), fails: true },
    { name: "status 502", answer: () => new Response("", { status: 502 }), fails: false },
    { name: "refused connections", answer: () => ({ code: "ECONNREFUSED" }), fails: false }
  ])(
    "ends a watch that meets only $name: $fails, but none that has begun",
    ({ answer, fails }) =>
      quiet(going(
        Effect.gen(function*() {
          const endOf = (client: Client.ClientService) =>
            Effect.timeoutOption(Effect.flip(Stream.runDrain(client.watch())), "3 seconds")
          assert.strictEqual(Option.isSome(yield* endOf(yield* simulated(answer))), fails)
          const first = [new Response("event: progress\ndata: {\"revision\":1}\n\n")]
          assert.isTrue(Option.isNone(yield* endOf(yield* simulated(() => first.pop() ?? answer()))))
        }),
        100
      ))
  )
})
