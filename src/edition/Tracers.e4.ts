import * as Effect from "effect/Effect"
import * as Tracer from "effect/Tracer"

export const within = <A, E, R>(effect: Effect.Effect<A, E, R>, around: <X>(f: () => X) => X): Effect.Effect<A, E, R> =>
  Effect.flatMap(Effect.tracer, (tracer) =>
    Effect.withTracer(
      effect,
      Tracer.make({
        span: (options) => tracer.span(options),
        context: (operation, fiber) =>
          around(() => tracer.context ? tracer.context(operation, fiber) : operation["~effect/Effect/evaluate"](fiber))
      })
    ))
