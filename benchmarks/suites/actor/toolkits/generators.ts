/** Handlers as applications write them: a new `Effect.gen` for each message, which uses a service. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

class Meter extends Context.Tag("bench/Meter")<Meter, { handled: number }>() {}

/** Wraps the effect that starts an actor. */
export type Provide = <A, E>(start: Effect.Effect<A, E>) => Effect.Effect<A, E>

export const withMeter: Provide = (start) => Effect.provideService(start, Meter, { handled: 0 })

// the step is an Effect of the state: workloads only pass it on
const after = <S>(told: Effect.Effect<unknown>, state: S) =>
  Effect.gen(function*() {
    const meter = yield* Meter
    meter.handled++
    yield* told
    return state
  }) as S

export const generatorSteps = { after, step: <S>(state: S) => after(Effect.void, state) }

/** The same body in one generator function, as a handler that is a generator method has it. */
function* run<S>(told: Effect.Effect<unknown>, state: S) {
  const meter = yield* Meter
  meter.handled++
  yield* told
  return state
}

export const methodSteps = {
  after: <S>(told: Effect.Effect<unknown>, state: S) => run(told, state) as S,
  step: <S>(state: S) => run(Effect.void, state) as S
}
