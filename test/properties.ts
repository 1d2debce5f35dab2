/** Tests of a property, on values from fast-check. The test gets them in the shape of `arbitraries`: an array or a record. */
import { it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import * as TestConsole from "effect/testing/TestConsole"
import * as FastCheck from "fast-check"

const propertyOf = (run) => (name, arbitraries, test, options?) => {
  const property = (context) =>
    Array.isArray(arbitraries)
      ? FastCheck.asyncProperty(...arbitraries, async (...given) => run(test(given, context)))
      : FastCheck.asyncProperty(FastCheck.record(arbitraries), async (given) => run(test(given, context)))
  it(name, (context) => FastCheck.assert(property(context), options?.fastCheck))
}

const run = (test) => Effect.runPromise(Effect.scoped(test))

export const property = Object.assign(propertyOf((result) => result), {
  effect: propertyOf((test) => run(Effect.provide(Effect.scoped(test), [TestConsole.layer, TestClock.layer()]))),
  live: propertyOf(run)
})
