/** Runs the search of `synod check` in parts, between which signals are handled and the state is kept in a file. */
import * as Effect from "effect/Effect"
import * as Durations from "../../../edition/time/Durations.js"
import type { Limits, Report } from "../../../lab/checker/Checker.js"
import { Refusal } from "../../../lab/checker/Checker.js"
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
  isDone: (report: Report<unknown>) => boolean,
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
    yield* Effect.forkScoped(Effect.map(stopSignal, () => isStopped = true))
    for (let turn = firstTurnMillis;; turn = Math.min(2 * turn, longestTurnMillis)) {
      const turnEnd = Math.min(end, now() + turn)
      const report = yield* refusing(() =>
        subject.run({
          ...limits,
          isInterrupted: () => {
            line.look()
            return now() >= turnEnd
          }
        })
      )
      yield* Effect.sleep(0) // one turn of the event loop, in which signals are handled
      if (report.end !== "interrupted" || isDone(report) || isStopped || now() >= end) {
        line.done()
        if (stops.has(report.end)) yield* keep
        return report
      }
      if (now() >= next) {
        yield* keep
        next = now() + betweenMillis
      }
    }
  }).pipe(Effect.scoped)
