import type * as Effect from "effect/Effect"
import * as Random from "effect/Random"

export * from "effect/Random"

/** Effect 4 would include the upper limit. */
export const nextIntBetween = (min: number, max: number): Effect.Effect<number> =>
  Random.nextIntBetween(min, max, { halfOpen: true })
