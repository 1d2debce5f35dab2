/** The phases of a started system: the wait until it serves, the warm-up, and a measured round with its faults. */
import * as Effect from "effect/Effect"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Load } from "./definition.js"
import { asRunError, BenchmarkFailed, type RunError } from "./errors.js"
import { Timeline, Totals } from "./figures.js"
import { attempt, type End, generate, type System } from "./generator.js"
import type { Case } from "./report.js"
import type { Usage } from "./Target.js"

/** How long a system may take until its first operation succeeds. */
const startMillis = 20_000
const retryMillis = 100
const maxWarmUpMillis = 1_000

export interface Task {
  readonly load: Load
  readonly durationMillis: number
  /** Receives the outcomes of the round. */
  readonly totals: Totals
}

export interface Measured extends Pick<Case, "generatorLimit" | "idlePerSecond" | "interruptions" | "samples"> {
  readonly rate: number
  readonly before: Usage
  readonly after: Usage
}

/** Waits until an operation succeeds, and then applies the load without measuring it. */
export const warmUp = (
  system: System,
  { durationMillis, load, totals: { time } }: Task
): Effect.Effect<void, RunError> =>
  Effect.gen(function*() {
    yield* untilServing(system)
    const millis = Math.min(durationMillis, maxWarmUpMillis)
    const discarded = { totals: new Totals(time), timeline: new Timeline(millis, time) }
    yield* generate(system, { ...discarded, load, startedAt: performance.now(), durationMillis: millis })
    system.warmMillis = discarded.totals.latencies.summary()?.p99
  })

const untilServing = (system: System): Effect.Effect<void, RunError> =>
  Effect.gen(function*() {
    const deadline = performance.now() + startMillis
    for (;;) {
      const end = yield* Microtask.callback<End>((resume) =>
        Effect.sync(attempt(system, (outcome) => resume(Effect.succeed(outcome))))
      )
      if (end._tag === "Done") return
      if (end._tag === "WrongResult") return yield* Effect.fail(end)
      if (performance.now() >= deadline) {
        const stack = end._tag === "Failed" ? end.stack ?? "" : ""
        const text = end._tag === "Failed" && end.fields !== undefined ? `${end.message} ${end.fields}` : end.message
        const last = stack.includes(text) ? stack : `${text}\n${stack}`.trimEnd()
        const reason = `no operation has succeeded within ${startMillis / 1_000} seconds. The last one: ${last}`
        return yield* Effect.fail(new BenchmarkFailed({ variant: system.variant.name, reason }))
      }
      yield* Effect.sleep(retryMillis)
    }
  })

export const measure = (system: System, task: Task): Effect.Effect<Measured, RunError> =>
  Effect.gen(function*() {
    const { target, variant } = system
    const before = yield* target.usage
    const timeline = new Timeline(task.durationMillis, task.totals.time, system.warmMillis)
    const startedAt = performance.now()
    const now = () => performance.now() - startedAt

    const lasting: Array<Effect.Effect<void>> = []
    const faults = Effect.forEach(variant.faults, (fault) =>
      Effect.gen(function*() {
        yield* Effect.sleep(fault.at)
        const at = now()
        const record = timeline.addFault(at) // first, because a kill ends operations at once
        const { end, text } = yield* Effect.mapError(target.inject(fault), asRunError(variant.name))
        record.text = text
        const millis = fault.for === undefined ? Infinity : clampedMillis(fault.for)
        if (at + millis >= task.durationMillis) {
          lasting.push(end)
          return
        }
        yield* Effect.sleep(millis)
        const until = now()
        if (until < task.durationMillis) record.until = until
        yield* end
      }), { concurrency: "unbounded", discard: true })
    const load = generate(system, { ...task, startedAt, timeline })
    const [generatorLimit] = yield* Effect.all([load, faults], { concurrency: 2 })

    const after = yield* target.usage
    yield* Effect.all(lasting, { discard: true })
    return {
      ...timeline.finish(),
      rate: timeline.rate(task.load),
      generatorLimit,
      before,
      after
    }
  })
