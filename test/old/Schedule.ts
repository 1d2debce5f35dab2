import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Schedule from "effect/Schedule"

export * from "../../src/old/Schedule.js"

export const upTo = dual(2, (self, duration) => Schedule.upTo(self, { duration }))

export const intersect = dual(2, (self, that) => Schedule.max([self, that]))

/** `Schedule.tap` misses the input that ends the Schedule. */
export const tapInput = (f) => (self) =>
  Schedule.fromStep(
    Effect.map(Schedule.toStep(self), (step) => (now, input) => Effect.andThen(f(input), step(now, input)))
  )

export const recurWhile = (f) => Schedule.while(Schedule.forever, ({ input }) => Effect.succeed(f(input)))

export const identity = () => Schedule.passthrough(Schedule.forever)

export const addDelay = dual(2, (self, f) => Schedule.addDelay(self, ({ output }) => Effect.succeed(f(output))))

export const whileInput = dual(2, (self, f) => Schedule.while(self, ({ input }) => Effect.succeed(f(input))))

export const whileOutput = dual(2, (self, f) => Schedule.while(self, ({ output }) => Effect.succeed(f(output))))

/** As in Effect 3, each step puts out the sum from before its own output. */
export const reduce = dual(3, (self, zero, f) =>
  Schedule.fromStep(Effect.map(Schedule.toStep(self), (step) => {
    let sum = zero
    return (now, input) =>
      Effect.map(step(now, input), ([output, delay]) => {
        const before = sum
        sum = f(sum, output)
        return [before, delay]
      })
  })))
