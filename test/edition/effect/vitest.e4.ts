/** Each test of Effect 4 has a Scope, and its properties do not take the generators of fast-check. */
import { describe as plainDescribe, it as plain } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import * as TestConsole from "effect/testing/TestConsole"
import * as FastCheck from "fast-check"
// oxlint-disable-next-line import/no-unassigned-import
import "./members.js"

export * from "@effect/vitest"

const propertyOf = (run) => (name, arbitraries, test, options) => {
  const property = (context) =>
    Array.isArray(arbitraries)
      ? FastCheck.asyncProperty(...arbitraries, async (...given) => run(test(given, context)))
      : FastCheck.asyncProperty(FastCheck.record(arbitraries), async (given) => run(test(given, context)))
  plain(name, (context) => FastCheck.assert(property(context), options?.fastCheck))
}

const withMembers = (original, members) =>
  new Proxy(original, { get: (target, name) => Reflect.get(Object.hasOwn(members, name) ? members : target, name) })

const run = (test) => Effect.runPromise(Effect.scoped(test))

const live = withMembers(plain.live, { prop: propertyOf(run) })

const effect = withMembers(plain.effect, {
  prop: propertyOf((test) => run(Effect.provide(Effect.scoped(test), [TestConsole.layer, TestClock.layer()])))
})

export const it = withMembers(plain, {
  effect,
  live,
  scoped: effect,
  scopedLive: live,
  sequential: plain,
  prop: propertyOf((result) => result)
})

/** vitest 5 has no `sequential`. Tests run one after the other unless they ask for more. */
export const describe = withMembers(plainDescribe, { sequential: plainDescribe })
