/** Handlers as applications write them: a new `Effect.gen` for each message, which uses a service. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Handler, Handlers, Message } from "../Toolkit.js"

class Meter extends Context.Service<Meter, { handled: number }>()("bench/Meter") {}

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

/** What the handler of a workload has told, until its method yields that. */
let told: Effect.Effect<unknown> = Effect.void

export const methodSteps = {
  after: <S>(effect: Effect.Effect<unknown>, state: S) => (told = effect, state),
  step: <S>(state: S) => (told = Effect.void, state)
}

/** The same body in one generator function, as a handler that is a generator method has it. */
function* method<S>(handler: Handler<S>, state: S, message: Message) {
  const next = handler(state, message)
  const effect = told
  const meter = yield* Meter
  meter.handled++
  yield* effect
  return next
}

/** A bound generator function is still one, and all of them share the prototype of their generators. */
export const asMethods = <S>(handlers: Handlers<S>): Handlers<S> =>
  Object.fromEntries(Object.entries(handlers).map(([tag, handler]) => [tag, (method<S>).bind(undefined, handler)]))
