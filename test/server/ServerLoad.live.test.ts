/** HTTP requests that are too long, interrupted or too many. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Http from "node:http"
import * as Net from "node:net"
import * as Choice from "synod/core/Choice"
import { converse, maxValueBytes, serve } from "./serverSupport.js"

/** Sends a body in chunks, without its length, and returns the status. */
const putChunked = (port: number, bytes: number): Effect.Effect<number> =>
  Effect.callback((resume) => {
    const request = Http.request(
      { port, host: "127.0.0.1", method: "PUT", path: "/kv/a", agent: false },
      (response) => {
        response.resume()
        resume(Effect.succeed(response.statusCode ?? 0))
      }
    )
    request.on("error", () => resume(Effect.succeed(0)))
    for (let left = bytes; left > 0; left -= 1_000) request.write("x".repeat(Math.min(left, 1_000)))
    request.end()
  })

/** Waits until a gauge or a counter shows a value. */
const metric = (ask: Effect.Success<ReturnType<typeof serve>>["ask"], line: string): Effect.Effect<void> =>
  Effect.repeat(Effect.map(ask("GET", "/metrics"), ({ text }) => text.split("\n").includes(line)), {
    until: (isThere) => isThere
  }).pipe(Effect.timeout("20 seconds"), Effect.orDie, Effect.asVoid)

describe("a request that ends without a normal answer", () => {
  it.live("frees its place if its body is too long, and gets an error", () =>
    Effect.gen(function*() {
      const { ask, control, port } = yield* serve(2)
      for (const factor of [1.5, 4, 5, 5, 5, 100, 2_000]) {
        assert.strictEqual(yield* putChunked(port, factor * maxValueBytes), 413, `${factor} times the limit`)
      }
      assert.strictEqual(control.entries.size, 0)
      assert.strictEqual((yield* ask("PUT", "/kv/a", "v")).status, 200)
      yield* metric(ask, "synod_http_in_flight 1")
    }))

  it.live("frees its place when its client disconnects at any moment, and counts as 499", () =>
    Effect.gen(function*() {
      let fibers = 0
      const counting = Effect.provideService(Metric.FiberRuntimeMetrics, {
        recordFiberStart: () => fibers++,
        recordFiberEnd: () => fibers--
      })
      const { ask, control, port } = yield* counting(serve(300))
      const before = fibers
      const choice = Choice.random(5)
      const leave = (request: string, turns: number) =>
        Effect.callback<void>((resume) => {
          const socket = Net.connect({ port, host: "127.0.0.1" }, () => {
            socket.write(request)
            const turn = (left: number) => left > 0 ? setImmediate(turn, left - 1) : socket.destroy()
            turn(turns)
          })
          socket.on("error", () => {}).on("close", () => resume(Effect.void))
        })
      const put = "PUT /kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n"
      const whole = ["GET /kv/a HTTP/1.1\r\nHost: x\r\n\r\n", `${put}v`, `${put}v${put}v${put}v`, put]
      yield* Effect.forEach(
        Array.from({ length: 200 }, () => [whole[choice.below(4, "request")]!, choice.below(12, "turns")] as const),
        ([request, turns]) => leave(request, turns),
        { concurrency: 20 }
      )
      yield* metric(ask, "synod_http_in_flight 1")
      control.answer = "never"
      yield* Effect.forEach(Array.from({ length: 20 }), () => leave(`${put}v`, 200), { concurrency: 20 })
      yield* metric(ask, "synod_http_in_flight 1")
      assert.match((yield* ask("GET", "/metrics")).text, /synod_http_requests_total\{method="PUT",status="499"\} [1-9]/)
      yield* Effect.repeat(Effect.sleep(1), { until: () => fibers === before }).pipe(
        Effect.timeoutOrElse({ duration: "20 seconds", orElse: () => Effect.fail(new Error("fibers are left")) })
      )
    }))
})

describe("an overloaded node", () => {
  it.live("answers probes although it refuses requests", () =>
    Effect.gen(function*() {
      const { ask, control, port } = yield* serve(1)
      control.answer = "never"
      yield* Effect.callback<void>((resume) => {
        control.onWaiting = () => resume(Effect.void)
        Http.request({ port, method: "PUT", path: "/kv/a" }).on("error", () => {}).end("v")
      })
      assert.strictEqual((yield* ask("GET", "/kv/a")).status, 503)
      for (const path of ["/health", "/health/live", "/health/ready", "/status", "/metrics"]) {
        assert.strictEqual((yield* ask("GET", path)).status, 200, path)
      }
    }))

  it.live("accepts new connections with any number of idle ones, and closes the oldest of these", () =>
    Effect.gen(function*() {
      const { ask, port } = yield* serve(1)
      const sockets: Array<Net.Socket> = []
      yield* Effect.addFinalizer(() => Effect.sync(() => sockets.forEach((socket) => socket.destroy())))
      const connect = Effect.callback<void>((resume) => {
        sockets.push(Net.connect({ port, host: "127.0.0.1" }, () => resume(Effect.void)).on("error", () => {}))
      })
      for (let i = 0; i < 1_100; i++) yield* connect
      assert.strictEqual((yield* ask("GET", "/health")).status, 200)
      yield* Effect.repeat(Effect.sync(() => sockets[0]!.closed), { until: (isClosed) => isClosed })
      assert.isFalse(sockets.at(-1)!.closed)
    }))

  it.live("answers a request that offers a protocol upgrade as usual", () =>
    Effect.gen(function*() {
      const { control, port } = yield* serve()
      const offer = "Connection: Upgrade, HTTP2-Settings, close\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQAAP__"
      const answer = yield* converse(
        port,
        `PUT /kv/a HTTP/1.1\r\nHost: x\r\n${offer}\r\nContent-Length: 5\r\n\r\nvalue`
      )
      assert.match(answer, /^HTTP\/1.1 200 /)
      assert.deepStrictEqual([...control.entries], [["a", "value"]])
    }))
})
