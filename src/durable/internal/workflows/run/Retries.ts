/**
 * The loops of `Effect.retry` inside activities. Their failures never reach the engine. But Effect gives each further attempt the
 * input of its Schedule, and that is the last failure of the fiber in a retry, and a success in `Effect.repeat`.
 *
 * An interruption ends such a loop where its next attempt would begin, so it never cuts an attempt off.
 */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Fibers from "../../../../edition/Fibers.js"
import { iterationOf, repetitionsOf } from "../../../../edition/Workflows.js"
import { briefOf } from "../../errors.js"
import type { Streak } from "./Reports.js"
import type { Run, Running } from "./Run.js"

interface Loop extends Streak {
  /** The metadata of its latest attempt. */
  readonly iteration: object
  hasSlept: boolean
  /** Set during the first sleep after that attempt. */
  wake: (() => void) | undefined
}

export class Retries {
  private readonly loops = new Map<AnyFiber, Loop>()
  private readonly lastFailures = new WeakMap<AnyFiber, Cause.Cause<unknown>>()
  private readonly seen = new WeakSet<object>()
  private lastContext: Context.Context<never> | undefined = undefined
  private isEnded = false

  constructor(private readonly run: Run, private readonly activityOf: (fiber: AnyFiber) => Running | undefined) {}

  get isEmpty(): boolean {
    return this.loops.size === 0
  }

  /** The loops that are in an attempt, or in the sleep after one. */
  get streaks(): ReadonlyArray<Streak> {
    return [...this.loops].flatMap(([fiber, loop]) =>
      loop.wake !== undefined || iterationOf(Fibers.contextOf(fiber)) === loop.iteration ? [loop] : []
    )
  }

  readonly onFailure = (fiber: AnyFiber, cause: Cause.Cause<unknown>): void => void this.lastFailures.set(fiber, cause)

  /** Runs before each operation of each fiber of the body. What it throws is a defect of that fiber. */
  readonly onOperation = (fiber: AnyFiber): void => {
    const context = Fibers.contextOf(fiber)
    if (context === this.lastContext) return
    this.lastContext = context
    const iteration = iterationOf(context)
    const count = repetitionsOf(iteration)
    if (count === 0 || this.seen.has(iteration)) return
    this.seen.add(iteration)
    const [{ input }, activity, last] = [iteration, this.activityOf(fiber), this.lastFailures.get(fiber)]
    this.lastFailures.delete(fiber)
    const hasFailed = last !== undefined && [...Cause.failures(last)].includes(input)
    if (activity === undefined || activity.origin.isEnded || !hasFailed) return
    const { loops, run, run: { reports } } = this
    if (!loops.has(fiber)) fiber.addObserver(() => loops.delete(fiber))
    const { name, since } = activity
    loops.set(fiber, { name, count, error: briefOf(input), since, iteration, hasSlept: false, wake: undefined })
    reports.onRetry(name, count, input)
    run.wake()
    if (!this.isEnded || run.phase !== "body") return
    activity.isGivenUp = true
    reports.onGivenUp(name, count)
    throw new Error(`an interruption has ended the retries of the activity ${JSON.stringify(name)}`, { cause: input })
  }

  /** Lets an interruption shorten the sleep between two attempts, which may take hours. */
  sleep(fiber: AnyFiber, sleep: Effect.Effect<void>): Effect.Effect<void> {
    const loop = this.loops.get(fiber)
    if (loop === undefined || loop.hasSlept || iterationOf(Fibers.contextOf(fiber)) === loop.iteration) return sleep
    loop.hasSlept = true
    if (this.isEnded && this.run.phase === "body") return Effect.void
    // a race could not interrupt its loser in an uninterruptible region
    return Effect.acquireUseRelease(
      Effect.fork(Effect.interruptible(sleep)),
      (timer) => {
        loop.wake = () => Fibers.interrupt(timer)
        return Effect.asVoid(Fibers.exitOf(timer))
      },
      (timer) =>
        Effect.sync(() => {
          loop.wake = undefined
          Fibers.interrupt(timer)
        })
    )
  }

  /** No further attempt begins, except in compensations. */
  end(): void {
    this.isEnded = true
    for (const { wake } of this.loops.values()) wake?.()
  }
}
