/** Tests of a property, on values from fast-check. The test gets them in the shape of `arbitraries`: an array or a record. */
import { it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import * as TestConsole from "effect/testing/TestConsole"
import * as FastCheck from "fast-check"

const propertyOf = (run) => (name, arbitraries, test, options?) => {
  const values = Array.isArray(arbitraries) ? FastCheck.tuple(...arbitraries) : FastCheck.record(arbitraries)
  it(
    name,
    (context) =>
      FastCheck.assert(FastCheck.asyncProperty(values, async (given) => run(test(given, context))), options?.fastCheck)
  )
}

const run = (test) => Effect.runPromise(Effect.scoped(test))

export const property = Object.assign(propertyOf((result) => result), {
  effect: propertyOf((test) => run(Effect.provide(Effect.scoped(test), [TestConsole.layer, TestClock.layer()]))),
  live: propertyOf(run)
})
