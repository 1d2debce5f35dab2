import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"

export * from "effect/testing/TestClock"

export const testClock = () =>
  TestClock.testClockWith((clock) =>
    Effect.succeed(Object.assign(clock, { unsafeCurrentTimeMillis: clock.currentTimeMillisUnsafe }))
  )
