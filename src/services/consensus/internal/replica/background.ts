/** Work that the callbacks of a replica start. It ends with the replica. */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type * as Scope from "effect/Scope"
import { interrupt } from "../../../../fibers/resumption.js"

export type Fork = (effect: Effect.Effect<void>) => () => void

/** Returns a function that starts a fiber at once, and returns how to interrupt it. Closing the Scope waits for that. */
export const makeFork: Effect.Effect<Fork, never, Scope.Scope> = Effect.map(
  FiberSet.makeRuntime<never, void, never>(),
  (run) => (effect) => {
    const fiber = run(Effect.interruptible(effect))
    return () => interrupt(fiber)
  }
)
