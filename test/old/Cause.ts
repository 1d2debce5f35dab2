export { combine as parallel, hasFails as isFailure } from "effect/Cause"
export * from "../../src/old/Cause.js"
