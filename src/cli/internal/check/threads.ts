/** Checks a model on several threads. Each thread builds the same model. */
import * as Effect from "effect/Effect"
import { Worker } from "node:worker_threads"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Report, Settings } from "../../../lab/checker/Checker.js"
import { Refusal } from "../../../lab/checker/Checker.js"
import type { Port, Running } from "../../../lab/checker/Workers.js"
import { WorkerDied } from "../../../lab/checker/Workers.js"
import * as Durations from "../../../time/Durations.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { stopSignal } from "../process/signals.js"
import { watching } from "./progress.js"

/** What a thread must build, as plain data. */
export interface Work {
  /** The model as the user named it. */
  readonly model: string
  /** The code of the user's module, if the model is in one. */
  readonly own: string | undefined
  readonly parameters: { readonly [name: string]: string | undefined }
  readonly mutant: string | undefined
  readonly settings: Settings
}

/** Returns the functions that start the additional threads. */
export const threads = (work: Work, workers: number): ReadonlyArray<() => Port> =>
  Array.from(
    { length: workers - 1 },
    () => () => new Worker(new URL("./checkWorker.js", import.meta.url), { workerData: work })
  )

const progressMillis = 250

/** Waits for the report. A signal or the time limit asks the workers to stop. */
export const together = (
  running: Running<unknown>,
  budgetMillis: number,
  isQuiet: boolean
): Effect.Effect<Report<unknown>, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const line = watching(now, running.progress, isQuiet)
    const show = Effect.sync(line.look)
    const stop = Effect.sync(() => running.stop())
    yield* Microtask.forkScoped(Microtask.forever(Effect.delay(show, progressMillis)))
    yield* Microtask.forkScoped(Effect.andThen(stopSignal, stop))
    if (Number.isFinite(budgetMillis)) yield* Microtask.forkScoped(Effect.andThen(Durations.sleep(budgetMillis), stop))
    const report = yield* Effect.tryPromise({ try: () => running.report, catch: failure })
    line.done()
    return report
  }).pipe(Effect.scoped)

const failure = (error: unknown): BadInput | CheckFailed => {
  if (error instanceof Refusal) return new BadInput({ message: error.message })
  if (error instanceof WorkerDied) return new CheckFailed({ message: error.message })
  throw error
}
