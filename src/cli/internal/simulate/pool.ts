/**
 * Runs a range of seeds on one or several threads. The result does not depend on their number, because seeds are
 * reported in order. Threads take chunks of seeds, and none runs far ahead of the others, so memory does not grow with
 * the range. A stopped run ends with the chunks that were started.
 */
import * as Effect from "effect/Effect"
import type { Worker } from "node:worker_threads"
import * as Microtask from "../../../fibers/Microtask.js"
import { turn } from "../../../time/EventLoop.js"
import { CheckFailed } from "../../Errors.js"

/** Consecutive seeds. */
export interface Chunk {
  readonly from: number
  readonly to: number
}

interface Seeded {
  readonly seed: number
}

export interface Job<R> {
  readonly workers: number
  /** Starts a thread that answers each `Chunk` with its results. */
  readonly startWorker: () => Worker
  /** Runs a chunk in this thread. */
  readonly run: (chunk: Chunk) => Effect.Effect<ReadonlyArray<R>>
  /** Called in the order of the seeds. */
  readonly onResult: (result: R) => void
  readonly isStopped: () => boolean
}

const chunkSize = 16
/** Maximum number of results that wait for an earlier seed. Beyond it, no thread gets another chunk. */
const maxEarly = 64 * chunkSize

/** Runs all seeds, or those that were started when it is stopped. */
export const runInOrder = <R extends Seeded>(range: Chunk, job: Job<R>): Effect.Effect<void, CheckFailed> =>
  Effect.gen(function*() {
    const source = new Source(range, job)
    if (job.workers === 1) {
      for (let chunk = source.next(1); chunk !== undefined; chunk = source.next(1)) {
        source.take(yield* job.run(chunk))
        yield* turn
      }
      return
    }
    const seeds = range.to - range.from + 1
    const size = Math.min(chunkSize, Math.ceil(seeds / job.workers))
    yield* Effect.forEach(Array.from({ length: Math.min(job.workers, seeds) }), () => onWorker(job, source, size), {
      concurrency: "unbounded",
      discard: true
    })
  })

/** Hands out the seeds, and puts their results in order. */
class Source<R extends Seeded> {
  private at: number
  private due: number
  private parked: Array<() => void> = []
  private readonly early = new Map<number, R>()

  constructor(private readonly range: Chunk, private readonly job: Job<R>) {
    this.at = this.due = range.from
  }

  /** Returns the next chunk, or `undefined` after the last one. */
  next(size: number): Chunk | undefined {
    if (this.at > this.range.to || this.job.isStopped()) return undefined
    const from = this.at
    this.at = Math.min(from + size, this.range.to + 1)
    return { from, to: this.at - 1 }
  }

  take(results: ReadonlyArray<R>): void {
    const { early } = this
    for (const result of results) early.set(result.seed, result)
    for (let result = early.get(this.due); result !== undefined; result = early.get(this.due)) {
      early.delete(this.due++)
      this.job.onResult(result)
    }
  }

  /** Calls back when a thread may continue: immediately, or when a slower thread has caught up. */
  whenDue(go: () => void): void {
    this.parked.push(go)
    if (this.early.size > maxEarly) return
    const due = this.parked
    this.parked = []
    for (const one of due) one()
  }
}

const onWorker = <R extends Seeded>(job: Job<R>, source: Source<R>, size: number): Effect.Effect<void, CheckFailed> =>
  Microtask.callback((resume) => {
    const worker = job.startWorker()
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
    worker.on("message", (results: ReadonlyArray<R>) => {
      if (!Array.isArray(results)) return // under `node --watch`, a thread also reports its imports
      source.take(results)
      source.whenDue(go)
    })
    worker.on("error", (error) => failed(String(error)))
    worker.on("exit", (code) => isOver ? resume(Effect.void) : failed(`exit code ${code}`))
    go()
    return Effect.promise(() => worker.terminate())
  })
