/**
 * Ends a program with an error that comes after its layer was built, when no fiber of the program waits for it.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import { interrupt } from "./resumption.js"

/**
 * Returns a function that ends the calling fiber, and makes the close of the Scope die with the error.
 *
 * `Layer.merge` and `ManagedRuntime` build in a fiber that ends, and nothing leads from it to the program. The function
 * then calls `crash`.
 */
export const makeEnd = (crash: (error: Error) => void): Effect.Effect<(error: Error) => void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const builder = Fiber.getCurrent()!
    let cause: Error | undefined
    // Effect can only interrupt another fiber, and that alone would give the exit status 0
    yield* Effect.addFinalizer(() => Effect.suspend(() => cause === undefined ? Effect.void : Effect.die(cause)))
    return (error) => {
      if (builder.pollUnsafe() !== undefined) return crash(error)
      cause = error
      interrupt(builder)
    }
  })

/** Makes an error an uncaught exception, like the error of a socket that has no listener. */
export const throwUncaught = (error: Error): void => {
  setImmediate(() => {
    throw error
  })
}
