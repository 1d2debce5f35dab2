import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import { it } from "synod/testing"
import { withRemoteCalls } from "../../../src/services/effect-cluster/internal/departure.js"

it.sim(
  "a runner that stops and refuses a call also ends a read of the messages that has just begun",
  { seeds: 20 },
  Effect.gen(function*() {
    const silent = { unprocessedMessages: () => Effect.never, unregisterReplyHandler: () => Effect.void }
    const storage = withRemoteCalls(silent as never, new Set())
    const read = yield* Effect.forkChild(storage.unprocessedMessages([]))
    yield* Effect.yieldNow
    const call = { _tag: "IncomingRequest", envelope: {}, callerScope: Scope.makeUnsafe() }
    yield* Effect.exit(storage.registerReplyHandler(call as never))
    yield* Fiber.join(read)
  }).pipe(Effect.provideService(Sharding, { isShutdown: Effect.succeed(true) } as never))
)

it.sim(
  "the wait for the reply to a remote call ends with that call",
  { seeds: 5 },
  Effect.gen(function*() {
    const silent = { registerReplyHandler: () => Effect.never, unregisterReplyHandler: () => Effect.void }
    const storage = withRemoteCalls(silent as never, new Set())
    const call = { _tag: "IncomingRequest", envelope: {}, callerScope: Scope.makeUnsafe() }
    const wait = yield* Effect.forkChild(storage.registerReplyHandler(call as never))
    yield* Effect.delay(Scope.close(call.callerScope, Exit.void), 1)
    yield* Fiber.join(wait)
  }).pipe(Effect.provideService(Sharding, { isShutdown: Effect.succeed(false) } as never))
)
