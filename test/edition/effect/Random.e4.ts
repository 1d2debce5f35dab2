export * from "../../../src/edition/effect/Random.js"

/** `Effect.withRandom` takes the seed. */
export const make = (seed) => seed
