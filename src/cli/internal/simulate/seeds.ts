/**
 * Runs a range of simulation seeds on one or several threads. The result does not depend on their number, because seeds
 * are combined in order. Threads take chunks of seeds, and none runs far ahead of the others, so memory does not grow
 * with the range. A stopped run ends with the chunks that were started.
 */
import * as Effect from "effect/Effect"
import { setFlagsFromString } from "node:v8"
import { Worker } from "node:worker_threads"
import type { Opened } from "../../../catalogue/scenarios/Catalog.js"
import { Digest } from "../../../core/Canonical.js"
import type { FaultKind } from "../../../lab/simulation/Faults.js"
import type { Recording } from "../../../lab/simulation/Recording.js"
import type { Parameters } from "../../../lab/simulation/Scenario.js"
import type { Report, Summary } from "../../../lab/simulation/Simulation.js"
import * as Simulation from "../../../lab/simulation/Simulation.js"
import { turn } from "../../../time/EventLoop.js"
import { CheckFailed } from "../../Errors.js"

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
}

/** Consecutive seeds. */
export interface Chunk {
  readonly from: number
  readonly to: number
}

/** The result of one seed. */
export interface SeedResult extends
  Pick<
    Report,
    "seed" | "events" | "virtualMillis" | "operations" | "traceHash" | "counters"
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
}

const maxFailures = 20
const chunkSize = 16
/** Maximum number of results that wait for an earlier seed. Beyond it, no thread gets another chunk. */
const maxEarly = 64 * chunkSize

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

const runChunk = (
  scenario: Opened,
  { calm, duration, faults }: Work,
  { from, to }: Chunk
): ReadonlyArray<SeedResult> => {
  const results: Array<SeedResult> = []
  let kept = 0
  for (let seed = from; seed <= to; seed++) {
    const report = scenario.use((one) => Simulation.run(one, { seed, faults, duration, calm }))
    const { counters, events, operations, traceHash, virtualMillis } = report
    const hasFailed = report.violations.length > 0
    const failure = hasFailed && kept++ < maxFailures ? report.recording : undefined
    results.push({ seed, events, virtualMillis, operations, traceHash, counters, failure, hasFailed })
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
  Effect.gen(function*() {
    const tally = new Tally(work.from)
    const source = new Source(work, tally, isStopped)
    const take = (results: ReadonlyArray<SeedResult>): void => {
      for (const result of results) {
        tally.take(result)
        onSeed()
      }
    }
    if (workers === 1) {
      const run = runner(work, scenario)
      for (let chunk = source.next(1); chunk !== undefined; chunk = source.next(1)) {
        take(run(chunk))
        yield* turn
      }
    } else {
      const seeds = work.to - work.from + 1
      const size = Math.min(chunkSize, Math.ceil(seeds / workers))
      yield* Effect.forEach(
        Array.from({ length: Math.min(workers, seeds) }),
        () => onWorker(work, source, size, take),
        {
          concurrency: "unbounded",
          discard: true
        }
      )
    }
    return tally.outcome()
  })

/** Hands out the seeds. */
class Source {
  private at: number
  private parked: Array<() => void> = []

  constructor(private readonly work: Work, private readonly tally: Tally, private readonly isStopped: () => boolean) {
    this.at = work.from
  }

  /** Returns the next chunk, or `undefined` after the last one. */
  next(size: number): Chunk | undefined {
    if (this.at > this.work.to || this.isStopped()) return undefined
    const from = this.at
    this.at = Math.min(from + size, this.work.to + 1)
    return { from, to: this.at - 1 }
  }

  /** Calls back when a thread may continue: immediately, or when a slower thread has caught up. */
  whenDue(go: () => void): void {
    this.parked.push(go)
    if (this.tally.waiting > maxEarly) return
    const due = this.parked
    this.parked = []
    for (const one of due) one()
  }
}

const onWorker = (
  work: Work,
  source: Source,
  size: number,
  take: (results: ReadonlyArray<SeedResult>) => void
): Effect.Effect<void, CheckFailed> =>
  Effect.async((resume) => {
    const worker = new Worker(new URL("./seedWorker.js", import.meta.url), { workerData: work })
    let isOver = false
    const failed = (why: string) =>
      resume(new CheckFailed({ message: `a worker thread of the simulation has ended: ${why}` }))
    const go = (): void => {
      const chunk = source.next(size)
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
      if (chunk !== undefined) return worker.postMessage(chunk)
      isOver = true
      void worker.terminate()
    }
    worker.on("message", (results: ReadonlyArray<SeedResult>) => {
      take(results)
      source.whenDue(go)
    })
    worker.on("error", (error) => failed(String(error)))
    worker.on("exit", (code) => isOver ? resume(Effect.void) : failed(`exit code ${code}`))
    go()
    return Effect.promise(() => worker.terminate())
  })

/** Combines results in the order of their seeds, in whatever order they arrive. */
class Tally {
  private readonly early = new Map<number, SeedResult>()
  private readonly digest = new Digest()
  private readonly failures: Array<Recording> = []
  private failed = 0
  private counters: Report["counters"] | undefined
  private seeds = 0
  private events = 0
  private virtualMillis = 0
  private operations = 0

  constructor(private next: number) {}

  /** The number of results that wait for an earlier seed. */
  get waiting(): number {
    return this.early.size
  }

  take(result: SeedResult): void {
    this.early.set(result.seed, result)
    for (let due = this.early.get(this.next); due !== undefined; due = this.early.get(this.next)) {
      this.early.delete(this.next++)
      this.add(due)
    }
  }

  private add(result: SeedResult): void {
    this.seeds++
    this.events += result.events
    this.virtualMillis += result.virtualMillis
    this.operations += result.operations
    this.digest.string(result.traceHash)
    this.counters = this.counters === undefined ? result.counters : sum(this.counters, result.counters)
    if (result.hasFailed) this.failed++
    if (result.failure !== undefined && this.failures.length < maxFailures) this.failures.push(result.failure)
  }

  outcome(): Outcome {
    const { digest, events, failed, failures, operations, seeds, virtualMillis } = this
    const counters = this.counters ?? Simulation.noCounters()
    return { seeds, events, virtualMillis, operations, failed, failures, traceHash: digest.toString(), counters }
  }
}

const sum = (a: Report["counters"], b: Report["counters"]): Report["counters"] => {
  const total = { ...a }
  for (const key of Object.keys(b) as Array<keyof typeof total>) total[key] += b[key]
  return total
}
