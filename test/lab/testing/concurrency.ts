import * as Effect from "effect/Effect"

export { await as awaitDeferred, make as makeDeferred, succeed } from "effect/Deferred"
export { forkChild as fork } from "effect/Effect"
export { join } from "effect/Fiber"
export { make as makeLatch } from "effect/Latch"
export { offerAll, take, unbounded as makeQueue } from "effect/Queue"
export { make as makeSemaphore } from "effect/Semaphore"

export const forkAtOnce = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })

export const startsAtOnce = true
