/** A member that is paused, or that a paused client has kept waiting, fails no operation. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { TestClock } from "effect/testing"
import { Client } from "synod/client"

/** A client of the members a and b. `answer` gets the URL, and returns a Response, or nothing for silence. */
const clientOf = (answer) => {
  const http = HttpClient.make((request, url) => {
    const response = answer(url)
    return response === undefined ? Effect.never : Effect.succeed(HttpClientResponse.fromWeb(request, response))
  })
  return Effect.provideService(Client.make({ endpoints: ["http://a", "http://b"] }), HttpClient.HttpClient, http)
}

const settle = (effect) =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(effect)
    while (fiber.pollUnsafe() === undefined) {
      yield* Effect.promise(() => new Promise(setImmediate)) // bodies are read by promises
      yield* TestClock.adjust(10)
    }
    return yield* Fiber.join(fiber)
  })

it.effect("a renewal leaves a silent member after a quarter of the lease", () =>
  Effect.gen(function*() {
    let isPaused = false
    const leased = () => Response.json({ lease: 1, ttl: 4, ended: [] })
    const client = yield* clientOf(({ host }) => isPaused && host === "a" ? undefined : leased())
    yield* settle(client.leases.grant("4 seconds"))
    isPaused = true
    const before = yield* Clock.currentTimeMillis
    yield* settle(client.leases.keepAlive(1))
    expect((yield* Clock.currentTimeMillis) - before).toBeLessThan(2_000)
  }))

it.effect("a request that has not arrived in time is sent again", () =>
  Effect.gen(function*() {
    const asked = new Set()
    const client = yield* clientOf(({ host }) => {
      asked.add(host)
      return Response.json(
        { _tag: "BadRequest", executed: false, message: "it did not arrive in time" },
        { status: 408 }
      )
    })
    expect((yield* settle(Effect.flip(client.put("k", "v"))))._tag).toBe("Unavailable")
    expect([...asked]).toEqual(["a", "b"])
  }))
