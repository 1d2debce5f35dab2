import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Adapter from "../../src/old/Random.js"

export * from "../../src/old/Random.js"

/** Returns the service of Effect 4 with the members of Effect 3. */
export const make = (seed) => {
  const service = Effect.runSync(Random.withSeed(Random.Random, seed))
  const own = Effect.provideService(Random.Random, service)
  return {
    ...service,
    next: own(Random.next),
    nextBoolean: own(Random.nextBoolean),
    nextIntBetween: (min, max) => own(Adapter.nextIntBetween(min, max))
  }
}
