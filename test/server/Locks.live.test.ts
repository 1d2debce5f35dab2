import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { shortType } from "synod/cluster/contract/batch"
import { OutcomeUnknown } from "synod/services/ReplicatedStateMachine"
import { quiet } from "../services/support.js"
import { serveStore } from "./realStore.js"

const serve = Effect.map(serveStore(), ({ ask, origin, server, store }) => {
  const post = (path: string, body: unknown) =>
    Effect.map(ask("POST", path, JSON.stringify(body)), ({ json, status }) => ({ status, ...json() }))
  const look = (key: string) => Effect.map(ask("GET", `/locks/${key}`), ({ json }) => json())
  /** Waits until `waiting` claims are in the queue behind the holder. */
  const queued = (key: string, waiting: number) =>
    Effect.repeat(look(key), { until: (found) => found.waiting === waiting })
  return { ask, look, origin, post, queued, server, store }
})

describe("locks over HTTP", () => {
  it.live("are granted in the order of the requests, with tokens that grow", () =>
    quiet(Effect.gen(function*() {
      const { ask, look, post, queued } = yield* serve
      const first = yield* post("/locks/a%2Fb", { ttl: 60, value: "first" })
      assert.strictEqual(first.status, 200)
      assert.deepEqual(yield* look("a%2Fb"), {
        key: "a/b",
        holder: { lease: first.lease, token: first.token, value: "first" },
        waiting: 0
      })
      const order: Array<string> = []
      const waiting: Array<Fiber.Fiber<{ lease: number; token: number }>> = []
      for (const value of ["second", "third", "fourth"]) {
        const acquire = Effect.tap(
          post("/locks/a%2Fb?wait=60000", { ttl: 60, value }),
          Effect.sync(() => order.push(value))
        )
        waiting.push(yield* Effect.forkChild(acquire))
        yield* queued("a%2Fb", waiting.length)
      }
      let { lease, token } = first
      for (const [i, fiber] of waiting.entries()) {
        assert.strictEqual(order.length, i)
        const path = i === 1 ? `/leases/${lease}` : `/locks/a%2Fb/${lease}` // both ways to end it
        assert.strictEqual((yield* ask("DELETE", path)).status, 200)
        const next = yield* Fiber.join(fiber)
        assert.isAbove(next.token, token)
        ;({ lease, token } = next)
      }
      assert.deepEqual(order, ["second", "third", "fourth"])
      const renewed = yield* post(`/locks/a%2Fb/${lease}/keepalive`, {})
      assert.deepInclude(renewed, { status: 200, lease, token })
      assert.deepInclude(yield* post(`/locks/a%2Fb/${first.lease}/keepalive`, {}), { status: 404, _tag: "LockNotHeld" })
      assert.strictEqual((yield* ask("DELETE", `/locks/a%2Fb/${lease}`)).text, `{"key":"a/b","released":true}`)
      assert.strictEqual((yield* ask("DELETE", `/locks/a%2Fb/${lease}`)).text, `{"key":"a/b","released":false}`)
      assert.deepEqual(yield* look("a%2Fb"), { key: "a/b", holder: null, waiting: 0 })
    })))

  it.live("a claim ends with its timeout or its client, or keeps its place for the same lease", () =>
    quiet(Effect.gen(function*() {
      const { ask, origin, post, queued } = yield* serve
      const holder = yield* post("/locks/a", { ttl: 60 })
      assert.deepInclude(yield* post("/locks/a", { ttl: 60 }), { status: 409, _tag: "LockTimeout", executed: false })
      assert.strictEqual((yield* post("/locks/a?wait=50", { ttl: 60 })).status, 409)
      yield* queued("a", 0)
      for (const body of [`{"ttl":60}`, `{"ttl":60,"keepPlace":true}`]) { // neither client learns its lease
        const leaving = new AbortController()
        const left = fetch(`${origin}/locks/a?wait=60000`, { method: "POST", body, signal: leaving.signal })
        yield* queued("a", 1)
        leaving.abort()
        yield* Effect.promise(() => left.catch(() => {}))
        yield* queued("a", 0)
      }
      const { lease } = yield* post("/leases", { ttl: 60 })
      const keep = { lease, keepPlace: true }
      assert.deepInclude(yield* post("/locks/a", keep), { status: 202, lease, ahead: 1 })
      const late = yield* Effect.forkChild(post("/locks/a?wait=60000", { ttl: 60 }))
      yield* queued("a", 2)
      const again = yield* Effect.forkChild(post("/locks/a?wait=60000", keep))
      yield* ask("DELETE", `/locks/a/${holder.lease}`)
      const { status, token } = yield* Fiber.join(again)
      assert.strictEqual(status, 200)
      assert.deepInclude(yield* post("/locks/a", keep), { status: 200, token })
      assert.deepInclude(yield* post("/locks/a", { ...keep, value: "late" }), { status: 200, token, value: "" })
      yield* ask("DELETE", `/leases/${lease}`)
      assert.isAbove((yield* Fiber.join(late)).token, token)
    })))

  it.live("a claim with an unknown outcome does not keep the lock from others", () =>
    quiet(Effect.gen(function*() {
      const { look, post, store } = yield* serve
      const { transact } = store
      const late: typeof transact = (...request) =>
        Effect.andThen(transact(...request), new OutcomeUnknown({ reason: "Deadline" }))
      Object.assign(store, { transact: late })
      assert.deepInclude(yield* post("/locks/a", { ttl: 60 }), { status: 504, executed: "unknown" })
      yield* Effect.repeat(look("a"), { until: ({ holder }) => holder === null })
    })))

  it.live("a silent holder loses the lock after its ttl, and other keys do not count as claims", () =>
    quiet(Effect.gen(function*() {
      const { post, store } = yield* serve
      yield* store.put("a/7", "not a claim")
      const dead = yield* post("/locks/a", { ttl: 1 })
      const next = yield* post("/locks/a?wait=60000", { ttl: 60 })
      assert.strictEqual(next.status, 200)
      assert.isAbove(next.token, dead.token)
      assert.deepInclude(yield* post("/locks/a", { lease: dead.lease }), { status: 404, _tag: "LeaseNotFound" })
      for (const body of [{}, { ttl: 1, lease: 1 }, { ttl: 0 }, { ttl: 1, other: 1 }]) {
        assert.deepInclude(yield* post("/locks/a", body), { status: 400, executed: false })
      }
      assert.strictEqual((yield* post(`/locks/${"n".repeat(1_001)}`, { ttl: 1 })).status, 400)
    })))

  it.live("elections report each new leader", () =>
    quiet(Effect.gen(function*() {
      const { ask, origin, post, server } = yield* serve
      const observed = yield* Effect.promise(() => fetch(`${origin}/elections/boss/watch`))
      const one = yield* post("/elections/boss", { ttl: 60, value: "10.0.0.1" })
      const next = yield* Effect.forkChild(post("/elections/boss?wait=60000", { ttl: 60, value: "10.0.0.2" }))
      yield* Effect.repeat(ask("GET", "/elections/boss"), { until: ({ json }) => json().waiting === 1 })
      yield* ask("DELETE", `/elections/boss/${one.lease}`)
      const two = yield* Fiber.join(next)
      const leader = { lease: two.lease, token: two.token, value: "10.0.0.2" }
      assert.deepEqual((yield* ask("GET", "/elections/boss")).json(), { key: "boss", holder: leader, waiting: 0 })
      const reader = observed.body!.pipeThrough(new TextDecoderStream()).getReader()
      let text = ""
      while (!text.includes("10.0.0.2")) text += (yield* Effect.promise(() => reader.read())).value
      const told = [...text.matchAll(/^event: leader\ndata: (.*)$/gm)].map(([, data]) =>
        JSON.parse(data!).leader?.value
      )
      assert.deepEqual(told.filter((value) => value !== undefined), ["10.0.0.1", "10.0.0.2"])
      const waiting = yield* Effect.forkChild(post("/elections/boss?wait=60000", { ttl: 60 }))
      yield* Effect.repeat(ask("GET", "/elections/boss"), { until: ({ json }) => json().waiting === 1 })
      yield* server.drain
      assert.deepInclude(yield* Fiber.join(waiting), { status: 503, reason: "Stopped", executed: false })
    })))
})

describe("a batch over HTTP", () => {
  it.live("has short outcomes for a client that accepts them", () =>
    quiet(Effect.gen(function*() {
      const { origin, store } = yield* serve
      yield* store.put("a", "1")
      const operations = [
        "a",
        { _tag: "Get", key: "absent", level: "stale" },
        "",
        { _tag: "Put", key: "b", value: "2" },
        { _tag: "Delete", key: "c" },
        { _tag: "CompareAndSet", key: "d", expected: null, value: "3" }
      ]
      const answer = yield* Effect.promise(() =>
        fetch(`${origin}/batch`, {
          method: "POST",
          headers: { accept: `${shortType}, application/json` },
          body: JSON.stringify({ operations })
        })
      )
      assert.strictEqual(answer.headers.get("content-type"), shortType)
      assert.deepEqual(yield* Effect.promise(() => answer.json()), {
        outcomes: [
          "1",
          null,
          { _tag: "BadRequest", executed: false, message: "a key has 1 to 1024 bytes of UTF-8" },
          true,
          false,
          { _tag: "CompareAndSet", key: "d", written: true, found: null }
        ]
      })
    })))

  it.live("returns the outcome of each operation", () =>
    quiet(Effect.gen(function*() {
      const { post, store } = yield* serve
      yield* store.put("a", "1")
      const { outcomes, status } = yield* post("/batch", {
        operations: [
          { _tag: "Get", key: "a" },
          { _tag: "Get", key: "absent", level: "stale" },
          { _tag: "Put", key: "b", value: "2" },
          { _tag: "Put", key: "", value: "2" },
          { _tag: "Put", key: "c", value: "v".repeat(1_001) },
          { _tag: "CompareAndSet", key: "d", expected: null, value: "3" },
          { _tag: "CompareAndSet", key: "e", expected: "2", value: "3" },
          { _tag: "Delete", key: "f" }
        ]
      })
      assert.strictEqual(status, 200)
      assert.deepEqual(outcomes, [
        { _tag: "Get", key: "a", entry: { key: "a", value: "1" } },
        { _tag: "Get", key: "absent" },
        { _tag: "Put", key: "b" },
        { _tag: "BadRequest", executed: false, message: "a key has 1 to 1024 bytes of UTF-8" },
        {
          _tag: "TooLarge",
          executed: false,
          limit: 1_000,
          message: "a value has at most 1000 bytes; nothing was executed"
        },
        { _tag: "CompareAndSet", key: "d", written: true, found: null },
        { _tag: "CompareAndSet", key: "e", written: false, found: null },
        { _tag: "Delete", key: "f", existed: false }
      ])
      assert.deepEqual(yield* post("/batch", { operations: [] }), { status: 200, outcomes: [] })
      assert.strictEqual((yield* post("/batch", { operations: [{ _tag: "Put", key: "g" }] })).status, 400)
      assert.deepEqual((yield* store.list("")).entries.map(({ key }) => key), ["a", "b", "d"])
    })))
})
