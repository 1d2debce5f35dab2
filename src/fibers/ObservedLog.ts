/**
 * Logs that also show their Cause to a running simulation, whatever the log level is. That is how a simulation learns
 * of a defect that Synod has caught.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { hooks } from "./hooks.js"

const observed = (log: typeof Effect.logError) => (...message: ReadonlyArray<unknown>): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const cause = message.find(Cause.isCause)
    if (cause !== undefined) hooks.onLog?.(fiber, cause, message.filter((part) => part !== cause))
    return log(...message)
  })

export const warning = observed(Effect.logWarning)

export const error = observed(Effect.logError)
