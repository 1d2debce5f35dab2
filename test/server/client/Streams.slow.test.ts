/** When a stream that has not begun gives up, on virtual time. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Stream } from "effect"
import { HttpClient } from "effect/http"
import { Client } from "synod/client"
import { transportError } from "synod/server/client/internal/httpErrors"
import { adjust } from "../../virtualTime.js"

/** Watches one member for three timeouts of the client. Each connection fails with the code for its number. */
const endOfWatch = (codeOf: (connection: number) => string, millisOf = (_connection: number) => 0) =>
  Effect.gen(function*() {
    let connections = 0
    const http = HttpClient.make((request) => {
      const cause = { cause: { code: codeOf(++connections) } }
      const failure = Effect.fail(transportError(request, cause))
      return millisOf(connections) === 0 ? failure : Effect.delay(failure, millisOf(connections))
    })
    const client = yield* Client.make({ endpoints: ["http://127.0.0.1:1"], timeout: 1_000 }).pipe(
      Effect.provideService(HttpClient.HttpClient, http)
    )
    const watch = yield* Effect.forkScoped(Effect.flip(Stream.runDrain(client.watch())))
    for (let i = 0; i < 30; i++) yield* adjust(100)
    expect(connections).toBeGreaterThan(5)
    const end = watch.pollUnsafe()
    return end && (yield* end)._tag
  }).pipe(Effect.provideService(References.MinimumLogLevel, "Error"))

it.effect("a watch outlasts an outage in which its member is killed again and again", () =>
  Effect.map(endOfWatch((n) => n % 4 === 0 ? "ECONNRESET" : "ECONNREFUSED"), (end) => expect(end).toBeUndefined()))

it.effect("a watch outlasts a machine that goes down twice, and resets the connection when it is back", () =>
  Effect.map(
    endOfWatch((n) => n < 3 ? "ECONNRESET" : "ECONNREFUSED", (n) => n === 2 ? 1_200 : 0),
    (end) => expect(end).toBeUndefined()
  ))

it.effect("a watch fails at an address that always hangs up", () =>
  Effect.map(endOfWatch(() => "ECONNRESET"), (end) => expect(end).toBe("BadRequest")))
