import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Schedule from "effect/Schedule"

export * from "../../../src/edition/effect/Schedule.js"

export const intersect = dual(2, (self, that) => Schedule.max([self, that]))

/** `Schedule.tap` misses the input that ends the Schedule. */
export const tapInput = (f) => (self) =>
  Schedule.fromStep(
    Effect.map(Schedule.toStep(self), (step) => (now, input) => Effect.andThen(f(input), step(now, input)))
  )

export const recurWhile = (f) => Schedule.while(Schedule.forever, ({ input }) => Effect.succeed(f(input)))
