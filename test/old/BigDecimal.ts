export * from "effect/BigDecimal"
export { fromStringUnsafe as unsafeFromString } from "effect/BigDecimal"
