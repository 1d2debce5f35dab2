export { divideUnsafe as unsafeDivide } from "effect/Duration"
export * from "../../../src/edition/effect/Duration.js"
