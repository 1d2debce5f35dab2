export { fromDateUnsafe as unsafeFromDate } from "effect/DateTime"
export * from "../../../src/edition/effect/DateTime.js"
