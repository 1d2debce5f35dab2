export { makeUnsafe as unsafeMake } from "effect/Deferred"
export * from "../../../src/edition/effect/Deferred.js"
