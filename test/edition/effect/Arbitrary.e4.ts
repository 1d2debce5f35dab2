import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as FastCheck from "fast-check"

export * from "effect/Arbitrary"

/** Effect 4 has generators of its own, so fast-check chooses only their seed and their size. */
export const make = (schema) => {
  const values = Arbitrary.schema(schema)
  return FastCheck.record({ seed: FastCheck.integer(), size: FastCheck.nat(10) })
    .map((options) => Effect.runSync(Arbitrary.sampleEffect(values, { ...options, count: 1 }))[0])
}
