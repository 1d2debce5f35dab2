import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Option, Result, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import { Client, ClientError } from "synod/client"
import { quiet } from "../../services/support.js"
import { serveStore } from "../realStore.js"

/** A client of a member that is the only one. */
const connect = Effect.gen(function*() {
  const served = yield* serveStore()
  const client = yield* Effect.provide(Client.make({ endpoints: [served.origin] }), FetchHttpClient.layer)
  return { ...served, client }
})

describe("a client over HTTP", () => {
  it.live("behaves like the store of a member", () =>
    quiet(Effect.gen(function*() {
      const { client } = yield* connect
      assert.deepEqual(yield* client.get("a"), Option.none())
      yield* client.put("a", "1")
      assert.deepEqual(yield* client.get("a", { level: "stale" }), Option.some("1"))
      assert.deepEqual(yield* client.compareAndSet("a", "1", "2"), { written: true, found: Option.some("1") })
      assert.deepEqual(yield* client.compareAndSet("b", null, "2"), { written: true, found: Option.none() })
      assert.isTrue(yield* client.delete("b"))
      assert.isFalse(yield* client.delete("b"))
      const [value, entry, absent] = yield* Effect.all([client.get("a"), client.entry("a"), client.entry("b")], {
        concurrency: "unbounded"
      })
      assert.deepEqual([value, entry, absent], [Option.some("2"), Option.some({ key: "a", value: "2" }), Option.none()])
      const png = new Uint8Array([137, 80, 78, 71, 0, 255])
      yield* client.putBytes("logo", { bytes: png, contentType: "image/png" })
      const { bytes, contentType } = Option.getOrThrow(yield* client.getBytes("logo"))
      assert.deepEqual([bytes, contentType], [png, "image/png"])
      const page = yield* client.list("", { limit: 1 })
      assert.isTrue(page.more)
      const next = yield* client.list("", { after: "a", revision: page.revision })
      assert.deepEqual([...page.entries, ...next.entries].map(({ key }) => key), ["a", "logo"])
      const { lease } = yield* client.leases.grant("1 minute")
      const { succeeded } = yield* client.transact({
        compare: [{ key: "a", target: "value", value: "2" }],
        success: [{ _tag: "Put", key: "c", value: "3", lease }]
      })
      assert.isTrue(succeeded)
      assert.deepEqual((yield* client.leases.revoke(lease)).ended, ["c"])
      assert.instanceOf(yield* Effect.flip(client.leases.keepAlive(lease)), ClientError.LeaseNotFound)
    })))

  it.live("combines many simultaneous operations in few requests, each with its own outcome", () =>
    quiet(Effect.gen(function*() {
      const { ask, client } = yield* connect
      const keys = Array.from({ length: 300 }, (_, i) => i === 7 ? "" : i === 8 ? "k".repeat(1_025) : `${i}`)
      const outcomes = yield* Effect.forEach(keys, (key) => Effect.result(client.put(key, key)), {
        concurrency: "unbounded"
      })
      const refused = outcomes.flatMap((outcome, i) => Result.isFailure(outcome) ? [[i, outcome.failure._tag]] : [])
      assert.deepEqual(refused, [[7, "BadRequest"], [8, "BadRequest"]])
      const requests = /method="POST",status="200"} (\d+)/.exec((yield* ask("GET", "/metrics")).text)![1]
      assert.isAtMost(Number(requests), 3)
      assert.strictEqual((yield* client.list("")).count, 298)
      yield* Effect.forEach(Array.from({ length: 900 }), (_, i) => client.put(`!${i}`, ""), { concurrency: 100 })
      assert.lengthOf((yield* client.list("")).entries, 1_198, "several pages")
    })))

  it.live("holds locks exclusively, with growing tokens, in the order of the requests", () =>
    quiet(Effect.gen(function*() {
      const { client } = yield* connect
      const tokens: Array<number> = []
      let inside = 0
      const enter = client.locks.withLock("a/ü", ({ token }) =>
        Effect.gen(function*() {
          assert.strictEqual(++inside, 1)
          tokens.push(token)
          yield* Effect.yieldNow
          inside--
        }))
      yield* Effect.all(Array.from({ length: 8 }, () => enter), { concurrency: "unbounded" })
      assert.strictEqual(tokens.length, 8)
      assert.deepEqual(tokens, tokens.toSorted((one, other) => one - other))
      yield* client.locks.withLock(
        "a",
        Effect.gen(function*() {
          const late = yield* Effect.flip(client.locks.withLock("a", Effect.void, { timeout: 0 }))
          assert.instanceOf(late, ClientError.LockTimeout)
          assert.deepInclude(yield* client.locks.look("a"), { waiting: 0 })
        })
      )
      assert.isNull((yield* client.locks.look("a")).holder)
    })))

  it.live("interrupts the body after losing its lock, and leads again after losing the leadership", () =>
    quiet(Effect.gen(function*() {
      const { client, store } = yield* connect
      const entered = yield* Deferred.make<number>()
      let isInterrupted = false
      const body = ({ token }: Client.Lock) =>
        Effect.onInterrupt(Effect.andThen(Deferred.succeed(entered, token), Effect.never), () =>
          Effect.sync(() => {
            isInterrupted = true
          }))
      const holder = yield* Effect.forkChild(Effect.flip(client.locks.withLock("a", body)))
      const token = yield* Deferred.await(entered)
      const { lease } = (yield* client.locks.look("a")).holder!
      yield* store.leases.revoke(lease)
      assert.deepInclude(yield* Fiber.join(holder), { _tag: "LockLost", key: "a", token })
      assert.isTrue(isInterrupted)
      const seen: Array<Client.Leader> = []
      yield* Effect.forkScoped(
        client.elections.observe("boss").pipe(
          Stream.map(Option.toArray),
          Stream.flattenIterable,
          Stream.runForEach((leader) => Effect.sync(() => seen.push(leader)))
        )
      )
      let last = 0
      const led = yield* client.elections.whileLeading("boss", "me", ({ token }) =>
        Effect.gen(function*() {
          yield* Effect.repeat(Effect.yieldNow, { until: () => seen.at(-1)?.token === token })
          assert.strictEqual(seen.at(-1)?.value, "me")
          if (last > 0) return token > last
          last = token
          yield* store.leases.revoke(seen.at(-1)!.lease)
          return yield* Effect.never
        }))
      assert.isTrue(led)
    })))
})
