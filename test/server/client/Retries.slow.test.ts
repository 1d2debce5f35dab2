/** Tests which operations a client repeats, on virtual time, with simulated members. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Config, ConfigProvider, Effect, Fiber, Option, Result, Schema, Stream } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { Client } from "synod/client"
import { transportError } from "synod/server/client/internal/httpErrors"
import { adjust } from "../../virtualTime.js"

interface Asked {
  /** Whether each get is the string of its key. */
  readonly isShort: boolean
  readonly accept: string | undefined
  readonly member: string
  readonly target: string
  readonly operations: ReadonlyArray<{ readonly _tag: string; readonly key: string }>
}

type Answer = Response | { readonly code: string } | "silence"

/** A client of the members a, b and c, and its requests so far. */
const connect = (answer: (asked: Asked, count: number) => Answer) =>
  Effect.gen(function*() {
    const asked: Array<Asked> = []
    const http = HttpClient.make((request, url) => {
      const text = request.body._tag === "Uint8Array" ? new TextDecoder().decode(request.body.body) : ""
      const given: ReadonlyArray<string | Asked["operations"][number]> = text === "" ? [] : JSON.parse(text).operations
      const operations = (given ?? []).map((one) => typeof one === "string" ? { _tag: "Get", key: one } : one)
      const one = {
        isShort: given?.some((one) => typeof one === "string"),
        accept: request.headers["accept"],
        member: url.hostname,
        target: url.pathname + url.search,
        operations
      }
      const answered = answer(one, asked.push(one))
      if (answered === "silence") return Effect.never
      return answered instanceof Response
        ? Effect.succeed(HttpClientResponse.fromWeb(request, answered))
        : Effect.fail(transportError(request, { cause: answered }))
    })
    const endpoints = ["http://a:1", "http://b:1/", "http://c:1"]
    const client = yield* Effect.provideService(Client.make({ endpoints }), HttpClient.HttpClient, http)
    return { asked, client, members: () => asked.map(({ member }) => member).join("") }
  })

const json = (body: unknown, status = 200) =>
  new Response(JSON.stringify(body), { status, headers: { "content-type": "application/json" } })

const done = ({ operations }: Asked) =>
  json({
    outcomes: operations.map(({ _tag, key }) =>
      _tag === "Get" ? { _tag, key, entry: { key, value: "1" } } : { _tag, key }
    )
  })

const unavailable = (reason: string) => ({ _tag: "Unavailable", executed: false, reason, message: reason })
const unknown = { _tag: "OutcomeUnknown", executed: "unknown", reason: "Deadline", message: "unknown" }
const each = (outcome: unknown) => ({ operations }: Asked) => json({ outcomes: operations.map(() => outcome) })

/** Runs an effect while virtual time advances. */
const passing = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(effect)
    for (
      let i = 0;
      i < 200 && fiber.pollUnsafe() === undefined;
      i++
    ) yield* adjust("100 millis")
    return yield* Fiber.join(fiber)
  })

describe("the options of a client", () => {
  it.effect("come from the configuration, and an invalid address is named", () =>
    Effect.gen(function*() {
      const authorized: Array<string | undefined> = []
      const http = HttpClient.make((request, url) => {
        if (url.pathname !== "/health/live") authorized.push(`${url.host} ${request.headers["authorization"]}`)
        return Effect.succeed(HttpClientResponse.fromWeb(request, json({ outcomes: [{ _tag: "Get", key: "k" }] })))
      })
      const layer = Client.layerConfig({
        endpoints: Config.Array(Schema.String, "SYNOD_ENDPOINTS"),
        token: Config.Redacted("SYNOD_TOKEN"),
        insecurePlainHttp: Config.succeed(true)
      })
      const get = (endpoints: string) =>
        Client.get("k").pipe(
          Effect.provide(layer),
          Effect.provideService(HttpClient.HttpClient, http),
          Effect.provideService(
            ConfigProvider.ConfigProvider,
            ConfigProvider.fromEnvRecord(
              { SYNOD_ENDPOINTS: endpoints, SYNOD_TOKEN: "secret" },
              { preserveEmptyStrings: true }
            )
          )
        )
      assert.deepEqual(yield* get("https://a:1,https://b:1"), Option.none())
      assert.deepEqual(authorized, ["a:1 Bearer secret"])
      for (const endpoint of ["a:1", "ftp://a", "nothing"]) {
        assert.deepInclude(yield* Effect.flip(get(`http://a:1,${endpoint}`)), { _tag: "InvalidEndpoint", endpoint })
      }
      assert.strictEqual(
        (yield* Effect.flip(
          Client.make({ endpoints: [] }).pipe(
            Effect.provideService(HttpClient.HttpClient, http)
          )
        ))._tag,
        "InvalidEndpoint"
      )
    }))
})

describe("a change that is repeated", () => {
  it.effect("keeps the unknown outcome of its first attempt when the later ones are refused", () =>
    Effect.gen(function*() {
      for (const [first, expected] of [[json(unknown, 504), "OutcomeUnknown"], [undefined, "Unavailable"]] as const) {
        const { client } = yield* connect((_, count) => count === 1 && first || json(unavailable("NoLeader"), 503))
        assert.strictEqual((yield* passing(Effect.flip(client.leases.grant("5 seconds"))))._tag, expected)
      }
    }))
})

describe("simultaneous operations", () => {
  it.effect("share one request, and many reads are divided between two", () =>
    Effect.gen(function*() {
      const sizesOf = (operations: number, kind: "get" | "put" = "get") =>
        Effect.gen(function*() {
          const { asked, client } = yield* connect(done)
          const keys = Array.from({ length: operations }, (_, i) => `k${i}`)
          const ask = (key: string) => kind === "get" ? Effect.asVoid(client.get(key)) : client.put(key, "1")
          yield* Effect.forEach(keys, ask, { concurrency: "unbounded" })
          return asked.map(({ operations }) => operations.length)
        })
      assert.deepEqual(yield* sizesOf(32), [32])
      assert.deepEqual(yield* sizesOf(256), [128, 128])
      assert.deepEqual(yield* sizesOf(256, "put"), [256])
    }))
})

describe("a request that needs only values", () => {
  it.effect("asks for short outcomes, and refuses those that do not fit", () =>
    Effect.gen(function*() {
      const short = { Get: "1", Put: true, Delete: false } as { readonly [tag: string]: unknown }
      const { asked, client } = yield* connect(({ accept, operations }) => {
        assert.include(accept, "application/vnd.synod.short+json")
        return json({
          outcomes: operations.map(({ _tag, key }) => key === "wrong" ? { Get: true }[_tag] : short[_tag])
        })
      })
      const outcomes = yield* Effect.all([client.get("a"), client.put("a", "1"), client.delete("a")], {
        concurrency: "unbounded"
      })
      assert.deepEqual(outcomes, [Option.some("1"), undefined, false])
      assert.strictEqual(asked.length, 1)
      assert.deepInclude(yield* Effect.flip(client.put("wrong", "1")), {
        _tag: "OutcomeUnknown",
        reason: "Unreadable"
      })
      assert.deepInclude(yield* passing(Effect.flip(client.get("wrong"))), {
        _tag: "Unavailable",
        reason: "Unreadable"
      })
    }))
})

describe("short gets", () => {
  it.effect("are sent from the first request on", () =>
    Effect.gen(function*() {
      const { asked, client } = yield* connect((asked) => {
        const type = { "content-type": "application/vnd.synod.short+json" }
        return new Response(JSON.stringify({ outcomes: asked.operations.map(() => "1") }), { headers: type })
      })
      assert.deepEqual(yield* client.get("k"), Option.some("1"))
      assert.deepEqual(asked.map(({ isShort }) => isShort), [true])
    }))
})

describe("a client with several members", () => {
  it.effect("leaves nothing waiting when it is closed", () =>
    Effect.gen(function*() {
      let waiting = 0
      const count = (by: number) => Effect.sync(() => waiting += by)
      const clock = Object.assign(Object.create(yield* Clock.Clock) as Clock.Clock, {
        sleep: () => Effect.acquireUseRelease(count(1), () => Effect.never, () => count(-1))
      })
      const ask = Effect.flatMap(connect(done), ({ client }) => Effect.andThen(client.get("a"), Effect.yieldNow))
      yield* Effect.scoped(Effect.tap(ask, () => Effect.sync(() => assert.strictEqual(waiting, 1)))).pipe(
        Effect.provideService(Clock.Clock, clock)
      )
      assert.strictEqual(waiting, 0)
    }))

  it.effect("changes to the next member if nothing was executed, and stays there", () =>
    Effect.gen(function*() {
      const failures: ReadonlyArray<(asked: Asked) => Answer> = [
        each(unavailable("NoLeader")),
        () => json(unavailable("Stopped"), 503),
        () => ({ code: "ECONNREFUSED" }),
        () => json({ _tag: "NotFound", executed: false }, 404)
      ]
      for (const failure of failures) {
        const { client, members } = yield* connect((asked) => asked.member === "c" ? done(asked) : failure(asked))
        yield* passing(client.put("k", "1"))
        yield* client.put("k", "2")
        assert.strictEqual(members(), "abcc")
      }
    }))

  it.effect("repeats only reads after an unknown outcome", () =>
    Effect.gen(function*() {
      const failures: ReadonlyArray<(asked: Asked) => Answer> = [
        each(unknown),
        () => ({ code: "ECONNRESET" }),
        () => new Response("<html>", { status: 502 }),
        () => new Response("<html>", { status: 200 }),
        () => "silence"
      ]
      for (const failure of failures) {
        const { client, members } = yield* connect((asked, count) => count % 2 === 0 ? done(asked) : failure(asked))
        assert.strictEqual((yield* passing(Effect.flip(client.put("k", "1"))))._tag, "OutcomeUnknown")
        assert.strictEqual(members(), "a")
        yield* client.put("k", "2")
        assert.deepEqual(yield* passing(client.get("k")), Option.some("1"))
        assert.strictEqual(members(), "abbc")
      }
    }))

  it.effect("returns errors immediately that every member would give", () =>
    Effect.gen(function*() {
      const full = yield* connect(each(unavailable("Full")))
      assert.deepInclude(yield* Effect.flip(full.client.put("k", "1")), { _tag: "Unavailable", reason: "Full" })
      assert.strictEqual(full.members(), "a")
      const unauthorized = { _tag: "Unauthorized", executed: false, message: "no token" }
      const stranger = yield* connect(() => json(unauthorized, 401))
      assert.strictEqual((yield* Effect.flip(stranger.client.get("k")))._tag, "Unauthorized")
      assert.strictEqual((yield* Effect.flip(Stream.runDrain(stranger.client.watch())))._tag, "Unauthorized")
      assert.strictEqual((yield* Effect.flip(stranger.client.list("")))._tag, "Unauthorized")
      assert.strictEqual(
        (yield* Effect.flip(stranger.client.transact({ success: [{ _tag: "Get", key: "" }] })))._tag,
        "BadRequest"
      )
      assert.strictEqual(stranger.members(), "aaa")
    }))

  it.effect("fails immediately after it was closed", () =>
    Effect.gen(function*() {
      const { asked, client } = yield* Effect.scoped(connect(done))
      assert.deepInclude(yield* Effect.flip(client.put("k", "1")), { _tag: "Unavailable", reason: "Closed" })
      assert.deepEqual(asked, [])
    }))

  it.effect("gives up after its timeout, and reports that nothing was executed", () =>
    Effect.gen(function*() {
      const { asked, client } = yield* connect(() => ({ code: "ECONNREFUSED" }))
      assert.deepInclude(yield* passing(Effect.flip(client.put("k", "1"))), { _tag: "Unavailable", executed: false })
      assert.isAbove(asked.length, 20)
      assert.isBelow(asked.length, 50)
      const lossy = yield* connect(() => ({ code: "ECONNRESET" }))
      const failure = yield* passing(Effect.flip(lossy.client.get("k")))
      assert.deepInclude(failure, { _tag: "Unavailable", executed: false, reason: "ConnectionLost" })
    }))

  it.effect("refuses a single operation of a request", () =>
    Effect.gen(function*() {
      const forbidden = { _tag: "Forbidden", executed: false, message: "not yours" }
      const { asked, client } = yield* connect(({ operations }) =>
        json({ outcomes: operations.map(({ _tag, key }) => key === "theirs" ? forbidden : { _tag, key }) })
      )
      const put = (key: string) => Effect.result(client.put(key, "1"))
      const [mine, theirs] = yield* Effect.all([put("mine"), put("theirs")], { concurrency: 2 })
      assert.strictEqual(asked.length, 1)
      assert.isTrue(Result.isSuccess(mine))
      assert.deepInclude(Option.getOrThrow(Result.getFailure(theirs)), { _tag: "Forbidden" })
    }))

  it.effect("continues a watch at another member, from the next revision on", () =>
    Effect.gen(function*() {
      const event = (name: string, data: unknown) => `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`
      const change = (revision: number) => event("change", { revision, events: [{ _tag: "Delete", key: "k" }] })
      const compacted = event("compacted", { _tag: "Compacted", wanted: 5, floor: 9, message: "gone" })
      const streams = [
        event("progress", { revision: 2 }) + change(3) + change(4),
        event("progress", { revision: 4 }) + compacted, // it has just started
        event("progress", { revision: 4 }) + change(5) + event("progress", { revision: 7 }),
        compacted,
        compacted,
        compacted
      ]
      const { asked, client } = yield* connect((_, count) => new Response(streams[count - 1]))
      const seen: Array<number> = []
      const watch = Stream.runForEach(
        client.watch({ prefix: "k" }),
        ({ revision }) => Effect.sync(() => seen.push(revision))
      )
      assert.deepInclude(yield* passing(Effect.flip(watch)), { _tag: "Compacted", floor: 9 })
      assert.deepEqual(seen, [3, 4, 5])
      assert.deepEqual(
        asked.map(({ member, target }) => `${member} ${target}`),
        [
          "a /watch?prefix=k",
          "b /watch?prefix=k&from=5",
          "c /watch?prefix=k&from=5",
          "a /watch?prefix=k&from=8",
          "b /watch?prefix=k&from=8",
          "c /watch?prefix=k&from=8"
        ]
      )
    }))
})

describe("a lock of a client", () => {
  it.effect("is kept for many times its ttl, and is lost before its lease ends if no member renews it", () =>
    Effect.gen(function*() {
      let isSilent = false
      const { asked, client } = yield* connect(({ target }) =>
        isSilent
          ? "silence"
          : json(
            target.startsWith("/locks") ? { key: "k", lease: 1, token: 2, value: "" } : { lease: 1, ttl: 3, ended: [] }
          )
      )
      const lock = yield* client.locks.acquire("k", { ttl: "3 seconds" })
      const lost = yield* Effect.forkChild(lock.lost)
      const pass = (steps: number) => Effect.replicateEffect(adjust("500 millis"), steps)
      yield* pass(24)
      assert.isUndefined(lost.pollUnsafe())
      assert.isAtLeast(asked.filter(({ target }) => target.includes("keepalive")).length, 4)
      isSilent = true
      yield* pass(6)
      isSilent = false
      assert.isDefined(lost.pollUnsafe())
    }))
})
