/**
 * Finds out in which round of `Effect.retry` or `Effect.repeat` a fiber is. Effect puts the metadata of each round into the
 * context, but gives a loop no identity. So this follows each fiber from one context to the next.
 */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { errorsOf } from "../../../../fibers/Causes.js"
import { betweenTries, firstRound, isBetweenTries, isEnteringRetry, iterationOf } from "../../../../fibers/Loops.js"
import { replaceService } from "../../../../fibers/Surroundings.js"

export type Iteration = ReturnType<typeof iterationOf>

/** One round of a loop. A job, the body of a workflow and each activity also count as one, which has no `outer`. */
export interface Round {
  readonly iteration: Iteration
  readonly outer: Round | undefined
  /** The rounds of one loop share it. */
  readonly loop: object
  /** The number of rounds before it. */
  readonly repetitions: number
  /** How the round before it has ended. A retry follows a failure, and a further round of `Effect.repeat` a success. */
  readonly follows?: "failure" | "success"
}

/** A round, and the failure that has ended it. */
interface Ending {
  readonly cause: Cause.Cause<unknown>
  readonly round: Round
}

/** This many rounds of other loops may fail between two rounds of a retry, as in its Schedule. */
const maxEndings = 8

/** Provide this service to a job or a body. The first round of a loop then differs from the code around it. */
export const outsideOfLoops = [betweenTries[0], { ...betweenTries[1] }] as const

/** Returns a round and those around it, the outermost last. */
export const roundsAround = (round: Round): ReadonlyArray<Round> =>
  round.outer === undefined ? [round] : [round, ...roundsAround(round.outer)]

/** True in a later round of an `Effect.retry` around the earlier one. */
export const isRetryOf = (earlier: Round, present: Round): boolean => {
  const around = roundsAround(earlier)
  return roundsAround(present).some((one) =>
    one.follows === "failure" && around.some(({ loop }) => loop === one.loop) && !around.includes(one)
  )
}

export class Rounds {
  /** Grows with each failure in one of the fibers, but not with an interruption. */
  failures = 0
  /** Is called before each further attempt of a retry, also of a Stream. What it throws is a defect of that fiber. */
  onRetry: ((fiber: AnyFiber, iteration: Iteration) => void) | undefined = undefined
  private readonly ofBody: Round = { iteration: outsideOfLoops[1], outer: undefined, loop: {}, repetitions: 0 }
  private readonly byContext = new WeakMap<Context.Context<never>, Round>()
  /** The round of each fiber, and the last one that it has left. */
  private readonly fibers = new WeakMap<AnyFiber, { readonly round: Round; readonly left: Round | undefined }>()
  /** A compensation brings the metadata of its round back, which begins no further round. */
  private readonly seen = new WeakSet<Iteration>()
  private readonly firstOfRetries = new WeakSet<Iteration>()
  /** The latest endings on each fiber that no further round has followed, the last one first. */
  private readonly endings = new WeakMap<AnyFiber, ReadonlyArray<Ending>>()
  private readonly lastFailures = new WeakMap<AnyFiber, Cause.Cause<unknown>>()
  /** Set if the last operation was a failure. */
  private failure: { readonly fiber: AnyFiber; readonly cause: Cause.Cause<unknown> } | undefined = undefined
  private lastFiber: AnyFiber | undefined = undefined
  private lastContext: Context.Context<never> | undefined = undefined

  of(fiber: AnyFiber): Round {
    this.onOperation(fiber)
    return this.fibers.get(fiber)?.round ?? this.ofBody
  }

  /** True in each round of a retry, also in its first. */
  isOfRetry({ follows, iteration }: Round): boolean {
    return follows === "failure" || this.firstOfRetries.has(iteration)
  }

  onFailure(fiber: AnyFiber, cause: Cause.Cause<unknown>): void {
    this.failure = { fiber, cause }
    this.lastFailures.set(fiber, cause)
    if (!Cause.hasInterruptsOnly(cause)) this.failures++
  }

  onOperation(fiber: AnyFiber): void {
    const context = fiber.context
    const { failure } = this
    this.failure = undefined
    if (context === this.lastContext && fiber === this.lastFiber) return
    this.lastFiber = fiber
    this.lastContext = context

    const iteration = iterationOf(context)
    // all first rounds share their metadata, so one inside another would change nothing in the context
    if (iteration === firstRound) {
      const own = { ...firstRound }
      if (isEnteringRetry(fiber)) this.firstOfRetries.add(own)
      replaceService(fiber, betweenTries[0], own)
      return this.onOperation(fiber)
    }
    const own = this.fibers.get(fiber)
    if (own === undefined && iteration === this.ofBody.iteration) return
    const current = own?.round ?? this.ofBody
    const isFurther = iteration.attempt > 0 && !this.seen.has(iteration)
    const round = iteration === this.ofBody.iteration
      ? this.ofBody
      : this.byContext.get(context) ??
        (iteration === current.iteration ? current : this.enter(fiber, context, current, own?.left))
    if (round !== this.ofBody) this.byContext.set(context, round)
    if (round === current) return
    this.fibers.set(fiber, { round, left: current })
    if (isFurther) return this.reportRetry(fiber, iteration)
    const ended = failure?.fiber === fiber ? roundsAround(current).find(({ outer }) => outer === round) : undefined
    if (ended === undefined) return
    const earlier = this.endings.get(fiber)?.slice(0, maxEndings) ?? []
    this.endings.set(fiber, [{ cause: failure!.cause, round: ended }, ...earlier])
  }

  /** The input of a Schedule is the last error in a retry, and a success in a repeat. */
  private reportRetry(fiber: AnyFiber, iteration: Iteration): void {
    const errors = [...errorsOf(this.lastFailures.get(fiber) ?? Cause.empty)]
    this.lastFailures.delete(fiber)
    if (errors.includes(iteration.input)) this.onRetry?.(fiber, iteration)
  }

  private enter(fiber: AnyFiber, context: Context.Context<never>, outer: Round, left: Round | undefined): Round {
    const iteration = iterationOf(context)
    const repetitions = this.seen.has(iteration) ? 0 : iteration.attempt
    if (repetitions === 0) {
      return { iteration, outer: isBetweenTries(context) ? undefined : outer, loop: {}, repetitions }
    }
    this.seen.add(iteration)
    const precedes = (one: Round) => one.outer === outer && one.repetitions === repetitions - 1
    const endings = this.endings.get(fiber) ?? []
    // the input of a retry's Schedule is the error
    const failed = endings.find(({ cause, round }) => precedes(round) && [...errorsOf(cause)].includes(iteration.input))
    if (failed === undefined) {
      const loop = (left && roundsAround(left).find(precedes)?.loop) ?? {}
      return { iteration, outer, loop, repetitions, follows: "success" }
    }
    this.endings.set(fiber, endings.filter((one) => one !== failed))
    return { iteration, outer, loop: failed.round.loop, repetitions, follows: "failure" }
  }
}
