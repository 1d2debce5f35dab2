/** What Effect tells a fiber about the `Effect.retry` or `Effect.repeat` around it. */
import * as Context from "effect/Context"
import * as Schedule from "effect/Schedule"

/** The metadata that the first rounds of all loops share. */
export const firstRound = Schedule.CurrentMetadata.defaultValue()

const noTry = { ...firstRound }

/**
 * Effect retries an activity that interrupts itself. Each try gets metadata of its own, so a fiber that still has these is
 * outside of the application's code.
 */
export const betweenTries = [Schedule.CurrentMetadata, noTry] as const

/** Returns what the innermost `Effect.retry` or `Effect.repeat` knows of its present attempt. */
export const iterationOf = (context: Context.Context<never>): Schedule.Metadata =>
  Context.get(context, Schedule.CurrentMetadata)

export const isBetweenTries = (context: Context.Context<never>): boolean => iterationOf(context) === noTry

/**
 * Tells `Effect.retry` from `Effect.repeat`, just after the loop has provided the metadata of its first round. The top frame of the
 * stack restores the context. The next one belongs to the loop, and only in a retry does it see failures.
 */
export const isEnteringRetry = (fiber: object): boolean =>
  Reflect.get(fiber, "_stack").at(-2)?.["~effect/Effect/failureCont"] !== undefined
