import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Tracer from "effect/Tracer"

export * from "../../../src/edition/effect/Layer.js"

export const setClock = (clock) => Layer.succeed(Clock.Clock, clock)

export const setTracer = (tracer) => Layer.succeed(Tracer.Tracer, tracer)

export const map = dual(
  2,
  (self, f) => Layer.flatMap(self, (context) => Layer.effectContext(Effect.succeed(f(context))))
)

export const fail = (error) => Layer.effectDiscard(Effect.fail(error))
