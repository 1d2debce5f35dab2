/** The hook through which a Tracer runs each operation of a fiber. It has other arguments in Effect 4. */
import * as Effect from "effect/Effect"
import * as Tracer from "effect/Tracer"

/** Runs each operation of an effect, and of the fibers that it forks, inside of `around`. */
export const within = <A, E, R>(effect: Effect.Effect<A, E, R>, around: <X>(f: () => X) => X): Effect.Effect<A, E, R> =>
  Effect.tracerWith((tracer) =>
    Effect.withTracer(
      effect,
      Tracer.make({
        span: (...args) => tracer.span(...args),
        context: (operation, fiber) => around(() => tracer.context(operation, fiber))
      })
    )
  )
