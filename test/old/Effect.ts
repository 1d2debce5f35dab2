import * as Cause from "effect/Cause"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { dual } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Scheduler from "effect/Scheduler"
import * as Adapter from "../../src/old/Effect.js"
import { adopt, clockWith } from "./Clock.js"

export { withSupervisor as supervised } from "effect/Effect"
export * from "../../src/old/Effect.js"
export { clockWith }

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

export const withRandom = dual(2, (self, random) => Effect.provideService(self, Random.Random, random))

export const withScheduler = dual(2, (self, scheduler) => Effect.provideService(self, Scheduler.Scheduler, scheduler))

export const merge = (self) => Effect.catch(self, Effect.succeed)

export const unsandbox = (self) => Effect.catch(self, Effect.failCause)

export const orDieWith = dual(2, (self, f) => Effect.orDie(Effect.mapError(self, f)))

export const cause = (self) => Effect.matchCause(self, { onFailure: (found) => found, onSuccess: () => Cause.empty })

export const forkAll = (all) => Adapter.fork(Effect.all(all, { concurrency: "unbounded" }))

/** Also takes a Clock with the members of Effect 3. */
export const withClock = dual(2, (self, clock) => Adapter.withClock(self, adopt(clock)))

export const reduce = (all, zero, step) => Effect.reduce(all, () => zero, step)

export const when = dual(2, (self, condition) => Effect.when(self, Effect.sync(condition)))

export const clock = clockWith(Effect.succeed)

/** The tracer takes the arguments of Effect 3. */
export const tracer = Effect.map(Effect.tracer, (own) => ({
  span: (name, parent, annotations, links, startTime, kind) =>
    own.span({ name, parent, annotations, links, startTime, kind, root: false, sampled: true })
}))

export const all = (effects, options) =>
  Effect.all(effects, options?.mode === "either" ? { ...options, mode: "result" } : options)

export const scopeWith = (use) => Effect.flatMap(Effect.scope, use)

export const withConfigProvider = dual(
  2,
  (self, provider) => Effect.provideService(self, ConfigProvider.ConfigProvider, provider)
)

/** Effect 4 puts the successes first. */
export const partition = (all, f, options) =>
  Effect.map(Effect.partition(all, f, options), ([successes, failures]) => [failures, successes])

/** The loser keeps running. */
export const raceWith = (self, other, { onOtherDone, onSelfDone }) =>
  Effect.gen(function*() {
    const [left, right] = [yield* Adapter.fork(self), yield* Adapter.fork(other)]
    return yield* Effect.flatten(Effect.raceFirst(
      Effect.map(Fiber.await(left), (exit) => onSelfDone(exit, right)),
      Effect.map(Fiber.await(right), (exit) => onOtherDone(exit, left))
    ))
  })
