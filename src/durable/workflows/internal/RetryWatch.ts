/**
 * Notices the loops of `Effect.retry` in the application's code, whose failures never reach the engine. Effect gives each further
 * attempt the input of its Schedule. That is the last failure of the fiber in a retry, and a success in `Effect.repeat`.
 */
import type * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import type { AnyFiber } from "../../../actor/internal/fiber.js"
import { errorsOf } from "../../../fibers/Causes.js"
import { iterationOf } from "../../../fibers/Loops.js"

export interface Retry {
  readonly fiber: AnyFiber
  /** The number of failures so far. */
  readonly count: number
  readonly error: unknown
  /** Effect's metadata of the attempt that begins. */
  readonly iteration: object
}

export class RetryWatch {
  private readonly lastFailures = new WeakMap<AnyFiber, Cause.Cause<unknown>>()
  private readonly seen = new WeakSet<object>()
  private lastContext: Context.Context<never> | undefined = undefined

  /** `onRetry` runs before the attempt. What it throws is a defect of that fiber. */
  constructor(private readonly onRetry: (retry: Retry) => void) {}

  readonly onFailure = (fiber: AnyFiber, cause: Cause.Cause<unknown>): void => void this.lastFailures.set(fiber, cause)

  readonly onOperation = (fiber: AnyFiber): void => {
    const context = fiber.context
    if (context === this.lastContext) return
    this.lastContext = context
    const iteration = iterationOf(context)
    const count = iteration.attempt
    if (count === 0 || this.seen.has(iteration)) return
    this.seen.add(iteration)
    const [{ input: error }, last] = [iteration, this.lastFailures.get(fiber)]
    this.lastFailures.delete(fiber)
    if (last !== undefined && [...errorsOf(last)].includes(error)) {
      this.onRetry({ fiber, count, error, iteration })
    }
  }
}
