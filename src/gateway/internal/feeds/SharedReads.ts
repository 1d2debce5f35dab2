/**
 * Lets readers share equal reads. Each gets the result of one that has begun after it came, so it never goes back in time.
 * Equal reads run one after the other, with a pause between them.
 */
import * as Effect from "effect/Effect"
import * as Durations from "../../../time/Durations.js"

const pauseMillis = 25

export type Fork = (effect: Effect.Effect<void>) => void

type Readers<A, E> = Set<(result: Effect.Effect<A, E>) => void>

export class SharedReads<A, E> {
  /** For each key whose reads run, those who wait for the next one. */
  private readonly waiting = new Map<string, Readers<A, E>>()
  private readonly served = new Set<Readers<A, E>>()
  private failure: Effect.Effect<never, E> | undefined = undefined

  constructor(private readonly fork: Fork) {}

  get(key: string, read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.async((resume) => {
      if (this.failure !== undefined) return resume(this.failure)
      const known = this.waiting.get(key)
      const readers = (known ?? new Set()).add(resume)
      this.waiting.set(key, readers)
      if (known === undefined) this.fork(Effect.zipRight(Effect.yieldNow(), this.serve(key, read)))
      return Effect.sync(() => void readers.delete(resume))
    })
  }

  /** Fails all present and later readers. */
  end(error: E): void {
    this.failure = Effect.fail(error)
    for (const readers of [...this.served, ...this.waiting.values()]) for (const resume of readers) resume(this.failure)
  }

  private serve(key: string, read: Effect.Effect<A, E>): Effect.Effect<void> {
    return Effect.suspend(() => {
      const readers = this.waiting.get(key)!
      this.waiting.delete(key)
      if (readers.size === 0) return Effect.void
      this.waiting.set(key, new Set())
      this.served.add(readers)
      return Effect.flatMap(Effect.exit(read), (exit) => {
        this.served.delete(readers)
        for (const resume of readers) resume(exit)
        return Effect.zipRight(Durations.sleep(pauseMillis), this.serve(key, read))
      })
    })
  }
}
