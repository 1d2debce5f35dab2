/** The fibers that send the requests of a client lose none, wherever Effect suspends them. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Random from "effect/Random"
import { Client } from "synod/client"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { scaled } from "../../scale.js"

/** A member that executes each put. Some answers are slow, so that the client has further requests in flight. */
const member = HttpClient.make((request) => {
  const text = request.body._tag === "Uint8Array" ? new TextDecoder().decode(request.body.body) : ""
  const outcomes = JSON.parse(text).operations.map(({ key }: { key: string }) => ({ _tag: "Put", key }))
  const response = HttpClientResponse.fromWeb(request, Response.json({ outcomes }))
  return Effect.flatMap(Random.choice([0, 0, 60]), (millis) => Effect.delay(Effect.succeed(response), millis)).pipe(
    Effect.orDie
  )
})

it.live("law: each write to a healthy member succeeds", () =>
  Deterministic.check(
    Effect.gen(function*() {
      const client = yield* Effect.provideService(
        Client.make({ endpoints: ["http://a"] }),
        HttpClient.HttpClient,
        member
      )
      const write = Effect.timeout(client.put("key", "value"), "5 seconds")
      const outcomes = yield* Effect.all(Array(4).fill(Effect.replicateEffect(write, 6)), { concurrency: "unbounded" })
      expect(outcomes.flat()).toHaveLength(24)
    }),
    { seeds: scaled(6, 12) }
  ))
