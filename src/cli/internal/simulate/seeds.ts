/** Runs a range of seeds of a scenario, and combines their results. */
import * as Effect from "effect/Effect"
import { setFlagsFromString } from "node:v8"
import { Worker } from "node:worker_threads"
import { Digest } from "../../../core/Canonical.js"
import type { Opened } from "../../../lab/catalogue/scenarios/Catalog.js"
import type { FaultKind, Strategy } from "../../../lab/simulation/Faults.js"
import type { Recording } from "../../../lab/simulation/Recording.js"
import type { Parameters } from "../../../lab/simulation/Scenario.js"
import type { Report, Summary } from "../../../lab/simulation/Simulation.js"
import * as Simulation from "../../../lab/simulation/Simulation.js"
import type { CheckFailed } from "../../Errors.js"
import { type Chunk, runInOrder } from "./pool.js"

/** What to simulate, as plain data for worker threads. */
export interface Work {
  /** The scenario as the user named it. */
  readonly scenario: string
  /** The code of the user's module, if the scenario is in one. */
  readonly own: string | undefined
  readonly parameters: Parameters
  readonly from: number
  readonly to: number
  readonly faults: FaultKind
  readonly duration: number
  readonly calm: number
  readonly liars: number | undefined
  readonly strategy: Strategy
}

/** The result of one seed. */
export interface SeedResult extends
  Pick<
    Report,
    | "seed"
    | "events"
    | "virtualMillis"
    | "operations"
    | "traceHash"
    | "counters"
    | "countersAtWork"
    | "isWithinModel"
    | "unjudged"
    | "skipped"
  >
{
  /** The recording of a failed seed. Only the first ones of a chunk have it, because recording needs a second run. */
  readonly failure: Recording | undefined
  readonly hasFailed: boolean
}

/** The result of a range of seeds. */
export interface Outcome extends Omit<Summary, "failures"> {
  /** The number of failed seeds. */
  readonly failed: number
  /** The first failures, at most `maxFailures`. */
  readonly failures: ReadonlyArray<Recording>
  /** The number of seeds that were kept within the faults of the model, and the first of them that failed. */
  readonly seedsWithinModel: number
  readonly withinModel: Recording | undefined
  /** The claims that some seed could not judge, or that all seeds have skipped. */
  readonly unjudged: ReadonlyArray<string>
  readonly countersAtWork: Report["counters"]
}

const maxFailures = 20

/**
 * Returns a function that runs chunks, one seed after the other. All chunks share one scenario. Opening it again would
 * create new functions, and V8 would lose the code that it had compiled.
 */
export const runner = (work: Work, scenario: Opened): (chunk: Chunk) => ReadonlyArray<SeedResult> => {
  // Otherwise V8 creates objects that live for most of a run, such as entries and histories, in the old space, where
  // they cost more and wait for a long collection. This gives 1.08 times as many events.
  setFlagsFromString("--no-allocation-site-pretenuring")
  return (chunk) => runChunk(scenario, work, chunk)
}

/** The work for a model's default seeds, in events. A seed costs `eventsOfSetup` before its first event. */
const eventsOfSearch = 500_000
const eventsOfSetup = 100
const fewestSeeds = 100
const mostSeeds = 3_000
const sampledSeeds = 20

/** Returns how many seeds fit into `eventsOfSearch`, in whole hundreds, if they are like the first ones. */
export const affordableSeeds = (work: Omit<Work, "from" | "to">, scenario: Opened): number => {
  const { calm, duration, faults, liars, strategy } = work
  let events = 0
  for (let seed = 1; seed <= sampledSeeds; seed++) {
    const report = scenario.use((one) => Simulation.run(one, { seed, faults, duration, calm, liars, strategy }))
    events += eventsOfSetup + report.events
    if (events / sampledSeeds * fewestSeeds > eventsOfSearch) return fewestSeeds
  }
  const fitting = Math.floor(eventsOfSearch * sampledSeeds / events)
  return Math.min(mostSeeds, fitting - fitting % fewestSeeds)
}

const runChunk = (
  scenario: Opened,
  { calm, duration, faults, liars, strategy }: Work,
  { from, to }: Chunk
): ReadonlyArray<SeedResult> => {
  const results: Array<SeedResult> = []
  let kept = 0
  for (let seed = from; seed <= to; seed++) {
    const report = scenario.use((one) => Simulation.run(one, { seed, faults, duration, calm, liars, strategy }))
    const { counters, countersAtWork, events, isWithinModel, operations, traceHash, unjudged, virtualMillis } = report
    const hasFailed = report.violations.length > 0
    const failure = hasFailed && kept++ < maxFailures ? report.recording : undefined
    results.push({
      seed,
      events,
      virtualMillis,
      operations,
      traceHash,
      counters,
      countersAtWork,
      isWithinModel,
      unjudged,
      skipped: report.skipped,
      failure,
      hasFailed
    })
  }
  return results
}

/** Runs all seeds, or those that were started when it is stopped. `onSeed` is called once for each. */
export const runSeeds = (
  work: Work,
  scenario: Opened,
  workers: number,
  onSeed: () => void,
  isStopped: () => boolean
): Effect.Effect<Outcome, CheckFailed> =>
  Effect.suspend(() => {
    const tally = new Tally()
    const run = runner(work, scenario)
    const running = runInOrder<SeedResult>(work, {
      workers,
      startWorker: () => new Worker(new URL("seedWorker.js", import.meta.url), { workerData: work }),
      run: (chunk) => Effect.sync(() => run(chunk)),
      onResult: (result) => {
        tally.add(result)
        onSeed()
      },
      isStopped
    })
    return Effect.map(running, () => tally.outcome())
  })

/** Combines results, which arrive in the order of their seeds. */
class Tally {
  private readonly digest = new Digest()
  private readonly failures: Array<Recording> = []
  private readonly unjudged = new Set<string>()
  private skippedByAll: ReadonlyArray<string> | undefined
  private failed = 0
  private seedsWithinModel = 0
  private withinModel: Recording | undefined
  private counters: Report["counters"] | undefined
  private countersAtWork = Simulation.noCounters()
  private seeds = 0
  private events = 0
  private virtualMillis = 0
  private operations = 0

  add(result: SeedResult): void {
    this.seeds++
    this.events += result.events
    this.virtualMillis += result.virtualMillis
    this.operations += result.operations
    this.digest.string(result.traceHash)
    this.counters = this.counters === undefined ? result.counters : sum(this.counters, result.counters)
    this.countersAtWork = sum(this.countersAtWork, result.countersAtWork)
    for (const name of result.unjudged) this.unjudged.add(name)
    this.skippedByAll = this.skippedByAll?.filter((name) => result.skipped.includes(name)) ?? result.skipped
    if (result.hasFailed) this.failed++
    if (result.isWithinModel) {
      this.seedsWithinModel++
      this.withinModel ??= result.failure
    }
    if (result.failure !== undefined && this.failures.length < maxFailures) this.failures.push(result.failure)
  }

  outcome(): Outcome {
    const { digest, events, failed, failures, operations, seeds, seedsWithinModel, virtualMillis, withinModel } = this
    const counters = this.counters ?? Simulation.noCounters()
    return {
      seeds,
      events,
      virtualMillis,
      operations,
      failed,
      failures,
      seedsWithinModel,
      withinModel,
      unjudged: [...new Set([...this.unjudged, ...this.skippedByAll ?? []])],
      traceHash: digest.toString(),
      countersAtWork: this.countersAtWork,
      counters
    }
  }
}

const sum = (a: Report["counters"], b: Report["counters"]): Report["counters"] => {
  const total = { ...a }
  for (const key of Object.keys(b) as Array<keyof typeof total>) total[key] += b[key]
  return total
}
