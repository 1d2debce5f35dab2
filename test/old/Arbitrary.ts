import * as Arbitrary from "effect/Arbitrary"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FastCheck from "fast-check"

export * from "effect/Arbitrary"

/** Effect 3 has no negative Duration, so Synod refuses to encode one. `Schemas.e4.test.ts` tests that. */
const hasNegativeDuration = (value: unknown): boolean => {
  if (Duration.isDuration(value)) return Duration.isNegative(value)
  if (typeof value !== "object" || value === null) return false
  const isCollection = Symbol.iterator in value && !("_tag" in value) // an Option or a Result yields itself
  return (isCollection ? [...value] : Object.values(value)).some(hasNegativeDuration)
}

/** Effect 4 has generators of its own, so fast-check chooses only their seed and their size. */
export const make = (schema) => {
  const values = Arbitrary.schema(schema)
  return FastCheck.record({ seed: FastCheck.integer(), size: FastCheck.nat(10) })
    .map((options) => Effect.runSync(Arbitrary.sampleEffect(values, { ...options, count: 1 }))[0])
    .filter((value) => !hasNegativeDuration(value))
}
