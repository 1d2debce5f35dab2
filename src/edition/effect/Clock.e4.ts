import * as Clock from "effect/Clock"

export * from "effect/Clock"
/** In Effect 3 this clock never goes back. */
export { monotonicTimeNanos as currentTimeNanos } from "effect/Clock"
export { sleep } from "effect/Effect"

export const make = (): Clock.Clock => Clock.Clock.defaultValue()
