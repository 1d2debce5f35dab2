/** Values of a Schema, from the generators of Effect. */
import * as Arbitrary from "effect/Arbitrary"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FastCheck from "fast-check"

/** It has no encoding, which `../Schemas.test.ts` tests. */
const hasNegativeDuration = (value: unknown): boolean => {
  if (Duration.isDuration(value)) return Duration.isNegative(value)
  if (typeof value !== "object" || value === null) return false
  const isCollection = Symbol.iterator in value && !("_tag" in value) // an Option or a Result yields itself
  return (isCollection ? [...value] : Object.values(value)).some(hasNegativeDuration)
}

/** fast-check chooses only the seed and the size. */
export const arbitraryOf = (schema) => {
  const values = Arbitrary.schema(schema)
  return FastCheck.record({ seed: FastCheck.integer(), size: FastCheck.nat(10) })
    .map((options) => Effect.runSync(Arbitrary.sampleEffect(values, { ...options, count: 1 }))[0])
    .filter((value) => !hasNegativeDuration(value))
}

export const samplesOf = (schema, count: number, seed: number) =>
  Effect.runSync(Arbitrary.sampleEffect(Arbitrary.schema(schema), { count, seed, size: 10 }))
    .filter((value) => !hasNegativeDuration(value))
