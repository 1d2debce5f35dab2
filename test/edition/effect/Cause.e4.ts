export { hasFails as isFailure } from "effect/Cause"
export * from "../../../src/edition/effect/Cause.js"
