/** Holders and candidates, on virtual time, with a simulated member. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Random, References } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { TestClock } from "effect/testing"
import { Client, ClientError } from "synod/client"
import { transportError } from "synod/server/client/internal/httpErrors"
import { seedsTo } from "../../scale.js"

/** A member that grants each lock at once, and renews each lease. */
const connect = Effect.gen(function*() {
  const member = { isDown: false, refusal: "", revision: 0, claims: new Map<string, number>() }
  const answer = (path: string, body: { lease: number; operations: ReadonlyArray<{ key: string }> }) => {
    if (path.startsWith("/leases")) return { lease: ++member.revision, ttl: 60, ended: [] }
    if (path.startsWith("/locks")) {
      const key = path.slice("/locks/".length)
      member.claims.set(`${key}/${body.lease}`, ++member.revision)
      return { key, lease: body.lease, token: member.revision, value: "" }
    }
    const outcomes = body.operations.map(({ key }) => {
      const modRevision = member.claims.get(key)
      return { _tag: "Get", key, entry: modRevision && { key, value: "", modRevision } }
    })
    return { outcomes }
  }
  const http = HttpClient.make((request, url) => {
    const cause = { cause: { code: "ECONNREFUSED" } }
    if (member.isDown) return Effect.fail(transportError(request, cause))
    if (member.refusal !== "") {
      const refusal = { _tag: "Unavailable", executed: false, reason: member.refusal, message: "refused" }
      return Effect.succeed(HttpClientResponse.fromWeb(request, Response.json(refusal, { status: 503 })))
    }
    const body = JSON.parse(request.body._tag === "Uint8Array" ? new TextDecoder().decode(request.body.body) : "{}")
    return Effect.succeed(HttpClientResponse.fromWeb(request, Response.json(answer(url.pathname, body))))
  })
  const making = Client.make({ endpoints: ["http://a:1"], timeout: "1 second" })
  return { member, client: yield* Effect.provideService(making, HttpClient.HttpClient, http) }
})

const pass = (seconds: number) => Effect.replicateEffect(TestClock.adjust("500 millis"), 2 * seconds)

const quiet = Effect.provideService(References.MinimumLogLevel, "Error")

describe("a candidate", () => {
  it.effect("law: stops when its claim or its cluster is gone, and leads again", () =>
    quiet(Effect.gen(function*() {
      const { client, member } = yield* connect
      const running = new Set<number>()
      const body = ({ token }: Client.Lock) =>
        Effect.acquireUseRelease(
          Effect.sync(() => running.add(token)),
          () => Effect.never,
          () => Effect.delay(Effect.sync(() => running.delete(token)), "1 second")
        )
      const candidate = yield* Effect.forkChild(client.elections.whileLeading("boss", "me", body, { ttl: "3 seconds" }))
      yield* pass(2)
      for (const seed of seedsTo(2, 4)) {
        const [before] = running
        if (seed % 2 === 0) member.claims.clear()
        else {
          member.isDown = true
          yield* pass(yield* Random.withSeed(Random.nextIntBetween(8, 13), seed))
          assert.strictEqual(running.size, 0)
          member.isDown = false
        }
        for (let second = 0; second < 6; second++) {
          yield* pass(1)
          assert.isAtMost(running.size, 1)
        }
        assert.isAbove([...running][0]!, before!)
      }
      yield* Effect.sync(() => candidate.interruptUnsafe())
      yield* pass(2)
    })))

  it.effect(
    "waits while a full store refuses its lease",
    () =>
      quiet(Effect.gen(function*() {
        const { client, member } = yield* connect
        member.refusal = "Full"
        const candidate = yield* Effect.forkChild(client.elections.whileLeading("boss", "me", Effect.succeed("led")))
        yield* pass(3)
        member.refusal = ""
        yield* pass(2)
        assert.strictEqual(yield* Fiber.join(candidate), "led")
      }))
  )

  it.effect("gives up after its own timeout", () =>
    quiet(Effect.gen(function*() {
      const { client, member } = yield* connect
      member.isDown = true
      const candidate = yield* Effect.forkChild(
        Effect.flip(client.elections.campaign("boss", "me", { timeout: 3_000 }))
      )
      yield* pass(2)
      assert.isUndefined(candidate.pollUnsafe())
      yield* pass(6)
      assert.instanceOf(yield* Fiber.join(candidate), ClientError.Unavailable)
    })))

  it.effect("fails if its body has lost another lock", () =>
    Effect.gen(function*() {
      const { client } = yield* connect
      const lost = new ClientError.LockLost({ key: "other", token: 1 })
      let runs = 0
      const body = Effect.suspend(() => runs++ === 0 ? Effect.fail(lost) : Effect.void)
      assert.strictEqual(yield* Effect.flip(client.elections.whileLeading("boss", "me", body)), lost)
    }))
})
