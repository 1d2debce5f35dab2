/** Connections of the TCP network release all their resources. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { frame, headerBytes } from "../../src/network/internal/tcp/frame.js"
import { a, b, freePort, serviceOf, tcp, text, turn } from "./support.js"
import { hello, impostor, impostorListener, listener, messages, naming, raw } from "./tcpSupport.js"

// the only test of its file: it counts the handles of the whole thread

/** Sockets, listeners and timers that are open. */
const handles = Effect.map(
  Effect.repeat(turn, { times: 10 }),
  () => process.getActiveResourcesInfo().filter((kind) => kind.startsWith("TCP") || kind === "Timeout").toSorted()
)

/** A socket may take a few turns to close; one that never does ends the test by its time limit. */
const noMoreThan = (open: ReadonlyArray<string>) =>
  Effect.repeat(handles, { until: ({ length }) => length <= open.length })

it.live("1,000 short connections in each direction leave no socket and no timer behind", () =>
  Effect.gen(function*() {
    const { network, port } = yield* listener()
    // the network begins to dial with its first endpoint, and the timer for that belongs to the handles before
    yield* network.join({ node: b, channel: "idle", codec: text, receive: () => {} })
    // a broken session, an invalid message, a refusal, and an end before the handshake
    const accepted = Effect.all([
      impostor(port, messages(naming), new Uint8Array(headerBytes)),
      impostor(port, frame(Uint8Array.of(1))),
      raw(port, frame(hello({ secret: "guess-0123456789abcdef" }))),
      raw(port, frame(new Uint8Array(3)))
    ], { concurrency: "unbounded" })
    yield* accepted
    const before = yield* handles
    yield* Effect.all(Array.from({ length: 250 }, () => accepted), { concurrency: 10 })
    yield* noMoreThan(before)
    assert.strictEqual((yield* network.stats).connections, 0)

    const ports = { a: yield* freePort, b: yield* freePort }
    let dialled = 0
    yield* impostorListener(ports.b, (socket) => {
      dialled++
      socket.destroy()
    })
    const listening = yield* handles
    const scope = yield* Scope.make()
    yield* Scope.provide(serviceOf(tcp(a, ports, { reconnect: Schedule.forever })), scope)
    yield* Effect.repeat(turn, { until: () => dialled >= 1_000 })
    assert.isAtMost((yield* handles).length, listening.length + 5) // the listener and one connection, with both ends in this thread
    yield* Scope.close(scope, Exit.void)
    yield* noMoreThan(listening)
  }))
