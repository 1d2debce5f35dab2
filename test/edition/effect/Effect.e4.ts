import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Clocks from "../../../src/edition/Clocks.js"
import * as Adapter from "../../../src/edition/effect/Effect.js"

export * from "../../../src/edition/effect/Effect.js"

/** Tests rely on Effect 3, where these also take plain values, and where each layer is built anew. */
const lifted = (next) => (value) => {
  const result = typeof next === "function" && !Effect.isEffect(next) ? next(value) : next
  return Effect.isEffect(result) ? result : Effect.succeed(result)
}

export const tap = dual(2, (self, next) => Effect.tap(self, lifted(next)))

export const andThen = dual(2, (self, next) => Effect.flatMap(self, lifted(next)))

export const provide = dual(
  2,
  (self, given) => Effect.provide(self, given, Layer.isLayer(given) ? { local: true } : {})
)

export const withRandom = dual(2, (self, seed) => Random.withSeed(self, seed))

export const merge = (self) => Effect.catch(self, Effect.succeed)

export const unsandbox = (self) => Effect.catch(self, Effect.failCause)

export const orDieWith = dual(2, (self, f) => Effect.orDie(Effect.mapError(self, f)))

export const cause = (self) => Effect.matchCause(self, { onFailure: (found) => found, onSuccess: () => Cause.empty })

export const forkAll = (all) => Adapter.fork(Effect.all(all, { concurrency: "unbounded" }))

/** Also takes a Clock with the members of Effect 3. */
export const withClock = dual(2, (self, clock) =>
  Adapter.withClock(
    self,
    "unsafeCurrentTimeNanos" in clock
      ? Clocks.make(() => clock.unsafeCurrentTimeMillis(), () =>
        clock.unsafeCurrentTimeNanos(), (duration) =>
        clock.sleep(duration))
      : clock
  ))

export const reduce = (all, zero, step) => Effect.reduce(all, () => zero, step)

export const when = dual(2, (self, condition) => Effect.when(self, Effect.sync(condition)))
