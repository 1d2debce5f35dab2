export { makeUnsafe as unsafeMake } from "effect/Deferred"
export * from "../../src/old/Deferred.js"
