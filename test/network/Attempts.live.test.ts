/** A dialler starts a second attempt when the first is slow, and closes the one that loses. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Net from "node:net"
import { frame } from "../../src/network/internal/tcp/frame.js"
import type { NetworkService } from "../../src/network/Network.js"
import { logged } from "./logged.js"
import { a, at, b, freePort, serviceOf, tcp } from "./support.js"
import { connect, hello } from "./tcpSupport.js"

const aborted = (network: NetworkService) =>
  Effect.repeat(network.stats, {
    until: ({ dropped }) => dropped["handshake-aborted"] !== undefined,
    schedule: Schedule.spaced(1)
  })

/** Passes on the listener's first answer only when it has also answered a second attempt, as on a busy machine. */
const slowPath = (port: number, target: number) =>
  Effect.acquireRelease(
    Effect.callback<Net.Server>((resume) => {
      const answers: Array<() => void> = []
      const server = Net.createServer((dialler) => {
        const listener = Net.connect({ ...at(target) })
        dialler.on("error", () => {}).on("close", () => listener.destroy()).pipe(listener)
        listener.on("error", () => {}).on("close", () => dialler.destroy()).once("readable", () => {
          if (answers.push(() => listener.pipe(dialler)) === 2) answers[0]!()
        })
      })
      server.listen({ ...at(port) }, () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close())
  )

it.live("the attempt that a member abandons for a faster one is counted, and logs no warning", () => {
  const lines: Array<string> = []
  return Effect.gen(function*() {
    const [ofA, ofB, slow] = [yield* freePort, yield* freePort, yield* freePort]
    yield* slowPath(slow, ofB)
    const listener = yield* serviceOf(tcp(b, { a: ofA, b: ofB }))
    yield* serviceOf(tcp(a, { a: ofA, b: slow }))
    yield* aborted(listener)
    assert.deepStrictEqual(lines.filter((line) => line.includes("handshake-aborted")), [])
  }).pipe(Effect.provide(logged(lines)))
})

it.live("a connection that ends within its HELLO is logged", () => {
  const lines: Array<string> = []
  return Effect.gen(function*() {
    const port = yield* freePort
    const listener = yield* serviceOf(tcp(b, { b: port }))
    connect(port).on("error", () => {}).end(frame(hello({})).subarray(0, 20))
    yield* aborted(listener)
    assert.deepStrictEqual(lines, ["WARN unknown handshake-aborted: network: handshake-aborted"])
  }).pipe(Effect.provide(logged(lines)))
})
