import * as Effect from "effect/Effect"

const maxWaitMillis = 2_000

/** Readers of events that have no position yet. They would miss the events of a call that overtakes them. */
export class NewReaders {
  private readonly readers = new Set<
    { readonly type: string; readonly id: string; readonly wait: Effect.Effect<void>; readonly release: () => void }
  >()

  /** Returns the function to call when the reader has begun or ended. */
  add(type: string, id: string): () => void {
    const latch = Effect.unsafeMakeLatch()
    const release = (): void => {
      if (this.readers.delete(reader)) latch.unsafeOpen()
    }
    const reader = { type, id, wait: latch.await, release }
    this.readers.add(reader)
    return release
  }

  /** Takes a part of a call's timeout. A reader that misses it holds up no later call. */
  wait(type: string, id: string, timeout: number): Effect.Effect<void> {
    const own = [...this.readers].filter((one) => one.type === type && one.id === id)
    return own.length === 0 ? Effect.void : Effect.map(
      Effect.timeoutOption(Effect.forEach(own, (one) => one.wait), Math.min(timeout / 2, maxWaitMillis)),
      () => own.forEach((one) => one.release())
    )
  }
}
