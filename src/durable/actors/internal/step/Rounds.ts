/**
 * Finds out in which round of `Effect.retry` or `Effect.repeat` a fiber is. Effect puts the metadata of each round into the
 * context, but gives a loop no identity. So this follows each fiber from one context to the next.
 */
import type * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import { constTrue } from "effect/Function"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { errorsOf } from "../../../../fibers/Causes.js"
import { betweenTries, firstRound, isBetweenTries, iterationOf } from "../../../../fibers/Loops.js"
import { replaceService } from "../../../../fibers/Surroundings.js"

type Iteration = ReturnType<typeof iterationOf>

/** One round of a loop. A job, the body of a workflow and each activity also count as one, which has no `outer`. */
export interface Round {
  readonly iteration: Iteration
  readonly outer: Round | undefined
  /** The rounds of one loop share it. If its first round could not be told from the one around it, `first` is that one. */
  readonly loop: { readonly first?: Round }
  /** The number of rounds before it. */
  readonly repetitions: number
  /** How the round before it has ended. `Effect.repeat` may get a failure as a value, in order to try again or to go on. */
  readonly follows?: "failure" | "failure as a value" | "success"
}

/** A fiber may handle this many further errors between the failure of a round and the next one, as in its Schedule. */
const maxErrors = 8

/** The tags of what `Effect.exit`, `Effect.option` and the like make of a failure. */
const failureTags = new Set<unknown>(["Failure", "None"])

/** Provide this service to a job or a body. The first round of a loop then differs from the code around it. */
export const outsideOfLoops = [betweenTries[0], { ...betweenTries[1] }] as const

/** Returns a round and those around it, the outermost last. */
export const roundsAround = (round: Round): ReadonlyArray<Round> =>
  round.outer === undefined ? [round] : [round, ...roundsAround(round.outer)]

export const isInLoop = (round: Round, loop: Round["loop"]): boolean =>
  roundsAround(round).some((one) => one.loop === loop || one === loop.first)

export class Rounds {
  private readonly ofBody: Round = { iteration: outsideOfLoops[1], outer: undefined, loop: {}, repetitions: 0 }
  private readonly byContext = new WeakMap<Context.Context<never>, Round>()
  /** The round of each fiber, and the last one that it has left. */
  private readonly fibers = new WeakMap<AnyFiber, { readonly round: Round; readonly left: Round | undefined }>()
  /** A compensation brings the metadata of its round back, which begins no further round. */
  private readonly seen = new WeakSet<Iteration>()
  /** The latest errors of each fiber since it has last begun a further round. */
  private readonly errors = new WeakMap<AnyFiber, ReadonlyArray<unknown>>()
  private lastFiber: AnyFiber | undefined = undefined
  private lastContext: Context.Context<never> | undefined = undefined

  /**
   * All first rounds share their metadata, so one inside another changes nothing in the context. Where `marksFirstRounds` is true,
   * each gets a copy instead.
   */
  constructor(private readonly marksFirstRounds: (fiber: AnyFiber) => boolean = constTrue) {}

  of(fiber: AnyFiber): Round {
    this.onOperation(fiber)
    return this.fibers.get(fiber)?.round ?? this.ofBody
  }

  onFailure(fiber: AnyFiber, cause: Cause.Cause<unknown>): void {
    const errors = new Set([...errorsOf(cause), ...this.errors.get(fiber) ?? []])
    if (errors.size > 0) this.errors.set(fiber, [...errors].slice(0, maxErrors))
  }

  onOperation(fiber: AnyFiber): void {
    const context = fiber.context
    if (context === this.lastContext && fiber === this.lastFiber) return
    this.lastFiber = fiber
    this.lastContext = context

    const iteration = iterationOf(context)
    if (iteration === firstRound && this.marksFirstRounds(fiber)) {
      replaceService(fiber, betweenTries[0], { ...firstRound })
      return this.onOperation(fiber)
    }
    const own = this.fibers.get(fiber)
    if (own === undefined && iteration === this.ofBody.iteration) return
    const current = own?.round ?? this.ofBody
    const round = iteration === this.ofBody.iteration
      ? this.ofBody
      : this.byContext.get(context) ??
        (iteration === current.iteration ? current : this.enter(fiber, context, current, own?.left))
    if (round !== this.ofBody) this.byContext.set(context, round)
    if (round !== current) this.fibers.set(fiber, { round, left: current })
  }

  private enter(fiber: AnyFiber, context: Context.Context<never>, outer: Round, left: Round | undefined): Round {
    const iteration = iterationOf(context)
    const repetitions = this.seen.has(iteration) ? 0 : iteration.attempt
    if (repetitions === 0) {
      return { iteration, outer: isBetweenTries(context) ? undefined : outer, loop: {}, repetitions }
    }
    this.seen.add(iteration)
    // a failure can end several rounds in one operation
    const last = left && roundsAround(left).find((one) => one.outer === outer)
    const isNext = last?.repetitions === repetitions - 1
    // the input of the Schedule is the error in a retry, and the value in `Effect.repeat`
    const { input } = iteration
    const isRetry = this.errors.get(fiber)?.includes(input) === true
    this.errors.delete(fiber)
    const follows = isRetry ? "failure" : failureTags.has(Object(input)._tag) ? "failure as a value" : "success"
    return { iteration, outer, loop: isNext ? last.loop : { first: outer }, repetitions, follows }
  }
}
