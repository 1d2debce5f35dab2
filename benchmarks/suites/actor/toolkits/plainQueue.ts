export { forever } from "effect/Effect"
export * as Queue from "effect/Queue"
export { offerUnsafe as offerNow } from "effect/Queue"
