export * from "effect/HashMap"
export { getUnsafe as unsafeGet } from "effect/HashMap"
