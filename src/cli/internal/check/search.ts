/** Runs the search of `synod check` in parts, between which it takes random runs, handles signals and saves its state. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Limits, Report } from "../../../lab/checker/Checker.js"
import { Refusal } from "../../../lab/checker/Checker.js"
import * as Durations from "../../../time/Durations.js"
import type { CheckFailed } from "../../Errors.js"
import { BadInput } from "../../Errors.js"
import { printNote } from "../../Output.js"
import type { Output } from "../output/outputs.js"
import { stopSignal } from "../process/signals.js"
import { watching } from "./progress.js"
import type { Subject } from "./subject.js"

/** How long a check may take, and whether it shows its progress. */
export interface Watch {
  readonly budgetMillis: number
  readonly isQuiet: boolean
}

/**
 * The duration of the first part of a search. Each part takes twice as long as the last one, up to a maximum. Signals
 * are handled between the parts.
 */
const firstTurnMillis = 250
const longestTurnMillis = 16_000

/** The same maximum if a violation ends the search, so that it is told soon. */
const longestSharedMillis = 2_000

/** A small model is searched completely within this time, and then each of its claims gets a verdict. */
const headStartMillis = 1_500

/** Random runs get this many times the time of a search that is too shallow for one request. */
const shallowFactor = 10

/** When a search ends, and whether it shares its time. */
export interface Course {
  readonly endsAtViolation: boolean
  /** The seed of the random runs that get at least half of the time. Without it, there are none. */
  readonly seed: number | undefined
}

const isViolated = ({ failure, properties }: Report<unknown>): boolean =>
  failure !== undefined || properties.some(({ verdict }) => verdict === "violated")

/** Where the state of a search is kept, and what is checked, and how. */
export interface Keeper {
  readonly output: Output
  readonly check: string
}

/** The time between two checkpoints. */
const betweenMillis = 600_000

/** The ends after which a search can continue. */
const stops: ReadonlySet<Report<unknown>["end"]> = new Set(["states", "depth", "memory", "interrupted"])

/** Reports invalid parameters, and models that differ from their declaration. */
export const refusing = <A>(run: () => A): Effect.Effect<A, BadInput> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(run())
    } catch (error) {
      if (error instanceof RangeError || error instanceof Refusal) return new BadInput({ message: error.message })
      throw error
    }
  })

/**
 * Runs until everything is decided, enough was found, a limit is reached, or a signal asks to stop. The report says
 * which.
 */
export const explore = (
  subject: Subject,
  limits: Limits,
  { budgetMillis, isQuiet }: Watch,
  { endsAtViolation, seed }: Course,
  keeper: Keeper | undefined
): Effect.Effect<Report<unknown>, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const line = watching(now, subject.progress, isQuiet)
    const end = now() + budgetMillis
    let isStopped = false
    let next = now() + betweenMillis
    const files = Effect.promise(() => import("./checkpoint.js"))
    const keep = keeper === undefined ? Effect.void : Effect.gen(function*() {
      const { write } = yield* files
      yield* write(keeper.output, keeper.check, yield* refusing(subject.save))
    })
    if (keeper !== undefined) {
      const kept = yield* (yield* files).read(keeper.output, keeper.check)
      if (kept !== undefined) {
        yield* refusing(() => subject.load(kept))
        if (!isQuiet) {
          printNote(`continues from ${keeper.output.file}, after ${subject.progress().distinctStates} states`)
        }
      } else if (stops.has((yield* refusing(() => subject.run({ maxStates: 1 }))).end)) {
        yield* refusing(subject.save) // refuses a state that cannot be kept, before the search
      }
    }
    yield* Microtask.forkScoped(Effect.map(stopSignal, () => isStopped = true))
    const until = (millis: number) => {
      const turnEnd = Math.min(end, now() + millis)
      return () => {
        line.look()
        return now() >= turnEnd
      }
    }
    const longest = endsAtViolation ? longestSharedMillis : longestTurnMillis
    let searched: Report<unknown> | undefined
    let walkedMillis = 0
    for (let turn = firstTurnMillis;; turn = Math.min(2 * turn, longest)) {
      if (searched === undefined || searched.end === "interrupted") {
        searched = yield* refusing(() => subject.run({ ...limits, isInterrupted: until(turn) }))
      }
      const isEarly = searched.end === "interrupted" && now() < Math.min(headStartMillis, budgetMillis / 2)
      // only random runs test the last requests of a workload, and a search that is out of memory leaves its time to them
      const hasUntested = searched.properties.some(({ untested }) => untested === "needs runs")
      const needsRuns = seed !== undefined && !isViolated(searched)
        && (searched.end === "interrupted" || searched.end === "memory" || (searched.complete && hasUntested))
      const began = now()
      const searchedMillis = began - walkedMillis
      const factor = searched.finishedDepth < subject.stepsPerRequest() ? shallowFactor : 1
      const share = searched.end === "interrupted" ? factor * searchedMillis - walkedMillis : turn
      const report = needsRuns && !isEarly
        ? yield* refusing(() => subject.walk(seed, { isInterrupted: until(share) }))
        : searched
      walkedMillis += now() - began
      yield* Effect.sleep(0) // one turn of the event loop, in which signals are handled
      const isFound = endsAtViolation && isViolated(report) && !isEarly
      if (isFound || isStopped || now() >= end || (searched.end !== "interrupted" && !needsRuns)) {
        line.done()
        if (stops.has(report.end)) yield* keep
        return isFound && report.end === "interrupted" ? { ...report, end: "violated" as const } : report
      }
      if (now() >= next) {
        yield* keep
        next = now() + betweenMillis
      }
    }
  }).pipe(Effect.scoped)
