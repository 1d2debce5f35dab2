import { HttpServerRequest } from "@effect/platform"
import { assert, it } from "@effect/vitest"
import { Effect, Either, Fiber, Option, TestClock } from "effect"
import { Tokens } from "synod/http/tokens"
import { whilePermitted } from "synod/server/security/access"

it.effect("a claim ends whose client has left before its handler starts", () =>
  Effect.gen(function*() {
    const token = "secret".repeat(5)
    const tokens = Either.getOrThrow(Tokens.parse(JSON.stringify([{ name: "a", token, grants: [{ role: "admin" }] }])))
    const request = new Request("http://127.0.0.1/locks/a", {
      method: "POST",
      headers: { authorization: `Bearer ${token}` }
    })
    // the server runs its middleware in an uninterruptible region
    const served = yield* Effect.delay(whilePermitted(tokens)(Effect.never), 10).pipe(
      Effect.provideService(HttpServerRequest.HttpServerRequest, HttpServerRequest.fromWeb(request)),
      Effect.uninterruptible,
      Effect.forkDaemon
    )
    yield* TestClock.adjust(5)
    yield* Fiber.interruptFork(served)
    yield* TestClock.adjust(1_000)
    assert.isTrue(Option.isSome(yield* Fiber.poll(served)))
    assert.strictEqual(tokens.listeners.size, 0)
  }))
