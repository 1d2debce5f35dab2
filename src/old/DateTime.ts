export * from "effect/DateTime"
export { makeUnsafe as unsafeMake } from "effect/DateTime"
