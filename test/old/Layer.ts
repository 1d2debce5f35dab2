import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Tracer from "effect/Tracer"
import { adopt } from "./Clock.js"

export * from "../../src/old/Layer.js"

export const setClock = (clock) => Layer.succeed(Clock.Clock, adopt(clock))

export const setTracer = (tracer) => Layer.succeed(Tracer.Tracer, tracer)

export const map = dual(
  2,
  (self, f) => Layer.flatMap(self, (context) => Layer.effectContext(Effect.succeed(f(context))))
)

export const fail = (error) => Layer.effectDiscard(Effect.fail(error))

export const setRandom = (random) => Layer.succeed(Random.Random, random)

export const discard = (self) => map(self, () => Context.empty())
