/** What an application calls. On Effect 4 the adapters would give each fiber a task, and hide what a search must cover. */
export { await as awaitDeferred, make as makeDeferred, succeed } from "effect/Deferred"
export { fork, fork as forkAtOnce, makeLatch, makeSemaphore } from "effect/Effect"
export { join } from "effect/Fiber"
export { offerAll, take, unbounded as makeQueue } from "effect/Queue"

export const startsAtOnce = false
