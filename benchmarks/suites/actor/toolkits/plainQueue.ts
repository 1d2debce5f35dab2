/** What the loop over a Queue needs. Its twin keeps Synod's adapters for Effect 4 out of the peer's measurement. */
export { forever } from "effect/Effect"
export * as Queue from "effect/Queue"
export { unsafeOffer as offerNow } from "effect/Queue"
