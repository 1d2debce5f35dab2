/** Tests the wait of a closing layer for its work. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { RunningWork } from "synod/durable/actors/internal/runtime/Shutdown"

it.effect("work that begins just after the last one has ended is not cut off before the deadline", () =>
  Effect.gen(function*() {
    const [work, cut] = [new RunningWork(), [] as Array<string>]
    const end = work.add({ cutOff: () => cut.push("first") })
    const closing = yield* Effect.forkChild(work.finish(20_000))
    yield* TestClock.adjust(1_000)
    end()
    work.add({ cutOff: () => cut.push("second") })
    yield* Fiber.join(closing)
    expect(cut).toEqual([])
  }))
