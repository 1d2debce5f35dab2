/**
 * Pauses for long work, in which the event loop runs: timers, sockets, files and signals get their turn. A pause takes no
 * time on a virtual clock.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../fibers/Microtask.js"

export const turn: Effect.Effect<void> = Microtask.callback((resume) => {
  setImmediate(() => resume(Effect.void))
})

/**
 * `turn` for code without Effect.
 *
 * @internal
 */
export const nextTurn = (): Promise<void> => new Promise((resume) => setImmediate(resume))
