/** Measures each variant under each load. The variants take turns, so a machine that becomes slower affects all alike. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { clampedMillis } from "../../../fibers/clamping.js"
import type { Load, Variant } from "./definition.js"
import { asRunError, type RunError } from "./errors.js"
import { type Time, Totals } from "./figures.js"
import type { Case } from "./report.js"
import { checkFaultsFit } from "./resolve.js"
import { measure, type Measured, type Task, warmUp } from "./round.js"
import { pairedRatio, spread } from "./statistics.js"
import type { Open } from "./Target.js"

/** The round that begins now. `round` counts from 1, and `done` of the `total` rounds of the run are over. */
export interface Progress {
  readonly variant: string
  readonly load: Load
  readonly round: number
  readonly rounds: number
  readonly done: number
  readonly total: number
}

/** Prepares a variant, and returns a function that measures one of its rounds. */
export type Runner = (
  variant: Variant
) => Effect.Effect<(task: Task, round: number) => Effect.Effect<Measured, RunError>, RunError, Scope.Scope>

export interface Plan {
  readonly time: Time
  readonly rounds: number | undefined
  readonly durationMillis: number | undefined
  readonly loads: ReadonlyArray<Load> | undefined
  readonly onProgress: ((progress: Progress) => void) | undefined
}

interface Entry extends Task {
  readonly variant: Variant
  readonly measured: Array<Measured>
}

/** Keeps one system for all rounds of a variant. It warms up again for another load, and after faults. */
export const onOneSystem = (open: Open, file: string | undefined): Runner => (variant) =>
  Effect.map(Effect.mapError(open(variant, { file }), asRunError(variant.name)), (target) => {
    const system = { variant, target, next: 0 }
    const crashed = Effect.mapError(target.crashed ?? Effect.never, asRunError(variant.name))
    return (task, round) => {
      const prepare = round === 0 || variant.faults.length > 0 ? warmUp(system, task) : Effect.void
      return Effect.raceFirst(Effect.andThen(prepare, measure(system, task)), crashed)
    }
  })

export const runRounds = (
  variants: ReadonlyArray<Variant>,
  runner: Runner,
  plan: Plan
): Effect.Effect<ReadonlyArray<Case>, RunError> =>
  Effect.scoped(Effect.gen(function*() {
    const hasFaults = variants.some(({ faults }) => faults.length > 0)
    const rounds = plan.rounds ?? (plan.time === "virtual" || hasFaults ? 1 : 3)
    const entries = variants.flatMap((variant) =>
      (plan.loads ?? variant.loads).map((load): Entry => {
        const durationMillis = plan.durationMillis ?? variant.durationMillis ?? defaultMillis(variant)
        checkFaultsFit(variant.faults, durationMillis)
        return { variant, load, durationMillis, totals: new Totals(plan.time), measured: [] }
      })
    )
    const runs = yield* Effect.forEach(variants, (variant) => runner(variant))

    const keyOf = ({ load }: Entry) => JSON.stringify(load)
    const cases: Array<Case> = []
    let done = 0
    for (const key of new Set(entries.map(keyOf))) {
      const group = entries.filter((entry) => keyOf(entry) === key)
      for (let round = 0; round < rounds; round++) {
        for (const entry of group) {
          const { load, variant } = entry
          const total = rounds * entries.length
          plan.onProgress?.({ variant: variant.name, load, round: round + 1, rounds, done: done++, total })
          entry.measured.push(yield* runs[variants.indexOf(variant)]!(entry, round))
        }
      }
      const baseline = group.find(({ variant }) => variant === variants[0])
      for (const entry of group) cases.push(caseOf(entry, entry === baseline ? undefined : baseline))
    }
    return cases
  }))

/** Two seconds, or five seconds beyond the last fault. */
const defaultMillis = ({ faults }: Variant): number =>
  Math.max(2_000, ...faults.map((fault) => clampedMillis(fault.at) + clampedMillis(fault.for ?? 0) + 5_000))

const caseOf = ({ load, measured, totals, variant }: Entry, baseline: Entry | undefined): Case => {
  const completed = totals.latencies.count
  const rates = measured.map(({ rate }) => rate)
  const baseRates = baseline?.measured.map(({ rate }) => rate)
  const { after, idlePerSecond, interruptions, samples } = measured.at(-1)!
  const has = (key: "messages" | "cpuMillis") => completed > 0 && after[key] !== undefined
  const each = (key: "messages" | "bytes" | "syncs" | "cpuMillis") =>
    measured.reduce((sum, round) => sum + (round.after[key] ?? 0) - (round.before[key] ?? 0), 0) / completed
  return {
    variant: variant.name,
    load,
    rounds: measured.length,
    completed,
    failed: totals.failed,
    timedOut: totals.timedOut,
    errors: totals.errors,
    rate: spread(rates),
    latency: totals.latencies.summary(),
    perOperation: has("messages")
      ? { messages: each("messages"), bytes: each("bytes"), syncs: each("syncs") }
      : undefined,
    idlePerSecond,
    resources: has("cpuMillis")
      ? { cpuMillisPerOperation: each("cpuMillis"), peakBytes: after.peakBytes ?? 0 }
      : undefined,
    generatorLimit: measured.find(({ generatorLimit }) => generatorLimit !== undefined)?.generatorLimit,
    ratio: baseRates?.every((rate) => rate > 0) === true ? pairedRatio(rates, baseRates) : undefined,
    samples,
    interruptions
  }
}
