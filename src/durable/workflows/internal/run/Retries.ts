/**
 * The loops of `Effect.retry` inside activities. An interruption ends such a loop where its next attempt would begin, so it never
 * cuts an attempt off.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { errorsOf } from "../../../../fibers/Causes.js"
import { iterationOf } from "../../../../fibers/Loops.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import { briefOf } from "../../../actors/internal/errors.js"
import type { Iteration } from "../../../actors/internal/step/Rounds.js"
import type { Begun, Reports, Streak } from "./Reports.js"

interface Loop extends Streak {
  /** The metadata of its latest attempt. */
  readonly iteration: Iteration
  /** The last failure within that attempt. It is counted when the sleep begins. */
  failure: Cause.Cause<unknown> | undefined
  isCounted: boolean
  hasSlept: boolean
  /** Set during the first sleep after that attempt. */
  wake: (() => void) | undefined
}

export class Retries {
  private readonly loops = new Map<AnyFiber, Loop>()
  private isEnded = false

  constructor(
    private readonly run: { readonly isRunning: boolean; readonly reports: Reports; wake(): void },
    private readonly activityOf: (fiber: AnyFiber) => Begun | undefined
  ) {}

  get isEmpty(): boolean {
    return this.loops.size === 0
  }

  /** The loops that are in an attempt, or in the sleep after one. */
  get streaks(): ReadonlyArray<Streak> {
    return [...this.loops].flatMap(([fiber, loop]) =>
      loop.wake !== undefined || iterationOf(fiber.context) === loop.iteration ? [loop] : []
    )
  }

  readonly onRetry = (fiber: AnyFiber, iteration: Iteration): void => {
    const { attempt: count, input: error } = iteration
    const activity = this.activityOf(fiber)
    if (activity === undefined || activity.origin.isEnded) return
    const { loops, run, run: { reports } } = this
    if (!loops.has(fiber)) fiber.addObserver(() => loops.delete(fiber))
    const { name, since } = activity
    if (loops.get(fiber)?.isCounted !== true) reports.onRetry(name, count, error)
    const attempt = { iteration, failure: undefined, isCounted: false, hasSlept: false, wake: undefined }
    loops.set(fiber, { name, count, error: briefOf(error), since, ...attempt })
    run.wake()
    if (!this.isEnded || !run.isRunning) return
    activity.isGivenUp = true
    reports.onGivenUp(name, count)
    throw new Error(`an interruption has ended the retries of the activity ${JSON.stringify(name)}`, { cause: error })
  }

  readonly onFailure = (fiber: AnyFiber, cause: Cause.Cause<unknown>): void => {
    const loop = this.loops.get(fiber)
    if (loop !== undefined && iterationOf(fiber.context) === loop.iteration) loop.failure = cause
  }

  /** Lets an interruption shorten the sleep between two attempts, which may take hours. */
  sleep(fiber: AnyFiber, sleep: Effect.Effect<void>): Effect.Effect<void> {
    const loop = this.loops.get(fiber)
    if (loop === undefined || loop.hasSlept || iterationOf(fiber.context) === loop.iteration) return sleep
    loop.hasSlept = true
    this.countFailure(loop)
    if (this.isEnded && this.run.isRunning) return Effect.void
    // a race could not interrupt its loser in an uninterruptible region
    return Effect.acquireUseRelease(
      Microtask.forkChild(Effect.interruptible(sleep)),
      (timer) => {
        loop.wake = () => interrupt(timer)
        return Effect.asVoid(Microtask.awaitFiber(timer))
      },
      (timer) =>
        Effect.sync(() => {
          loop.wake = undefined
          interrupt(timer)
        })
    )
  }

  private countFailure(loop: Loop): void {
    const [error] = errorsOf(loop.failure ?? Cause.empty)
    if (error === undefined) return
    Object.assign(loop, { count: loop.count + 1, error: briefOf(error), isCounted: true })
    this.run.reports.onRetry(loop.name, loop.count, error)
    this.run.wake()
  }

  /** No further attempt begins, except in compensations. */
  end(): void {
    this.isEnded = true
    for (const { wake } of this.loops.values()) wake?.()
  }
}
