import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as TestClock from "effect/testing/TestClock"
import * as Clocks from "../../src/time/Clocks.js"
import * as Durations from "../../src/time/Durations.js"

/** A clock with a time of day that is set, and a steady count of nanoseconds. */
const machine = () => {
  const state = { timeOfDay: 0, steady: 0 }
  const sleep = (duration: Duration.Duration) => {
    const millis = Duration.toMillis(duration)
    return Effect.sync(() => {
      state.steady += millis
      state.timeOfDay += millis
    })
  }
  const clock = Clocks.make(() => state.timeOfDay, () => BigInt(state.steady) * 1_000_000n, sleep)
  return { clock, state }
}

const days = (count: number) => count * 86_400_000

describe("Durations", () => {
  it.live("a wait that is too long for one timer of Node.js does not end at once", () =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(Durations.sleep("25 days"))
      yield* Effect.sleep(5)
      expect(fiber.pollUnsafe()).toBeUndefined()
    }))

  it.effect("no wait at all for 0, for a negative duration and for NaN", () =>
    Effect.gen(function*() {
      const { clock, state } = machine()
      for (const millis of [0, -5, NaN]) yield* Effect.provideService(Durations.sleep(millis), Clock.Clock, clock)
      expect(state.steady).toBe(0)
    }))

  it.effect("an infinite wait can be interrupted", () =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(Durations.sleep(Duration.infinity))
      yield* TestClock.adjust("10000 days")
      expect(fiber.pollUnsafe()).toBe(undefined)
      yield* Fiber.interrupt(fiber)
    }))

  it.effect("virtual time drives long waits, to the millisecond", () =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(Durations.sleep("60 days"))
      yield* TestClock.adjust(days(60) - 1)
      expect(fiber.pollUnsafe()).toBe(undefined)
      yield* TestClock.adjust(1)
      yield* Fiber.join(fiber)
    }))

  it("a stopwatch continues when the time of day is set back", () => {
    const { clock, state } = machine()
    const elapsed = Durations.stopwatch(clock)
    state.steady += 250
    state.timeOfDay -= 3_600_000
    expect(elapsed()).toBe(250)
  })

  it.effect("a retry of a month continues, and a limit holds when the time of day is set back", () =>
    Effect.gen(function*() {
      const { clock, state } = machine()
      let runs = 0
      const run = Effect.suspend(() => {
        state.timeOfDay -= 3_600_000
        return ++runs < 4 ? Effect.fail("not yet") : Effect.void
      })
      yield* Effect.provideService(
        Durations.steadily(Effect.retry(run, Schedule.spaced("30 days"))),
        Clock.Clock,
        clock
      )
      expect([runs, state.steady]).toEqual([4, days(90)])
      const limited = Schedule.spaced("1 second").pipe(Schedule.upTo({ duration: "10 seconds" }))
      runs = -1_000
      yield* Effect.provideService(Durations.steadily(Effect.ignore(Effect.retry(run, limited))), Clock.Clock, clock)
      expect(runs).toBeLessThan(-980)
    }))
})
