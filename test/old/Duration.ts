export { divideUnsafe as unsafeDivide } from "effect/Duration"
export * from "../../src/old/Duration.js"
