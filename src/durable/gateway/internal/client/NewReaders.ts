import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { backOff, type Dialer } from "./Dialer.js"
import { HttpSession } from "./HttpSession.js"

/** Over HTTP, a client may first have to find out that it must poll. */
const [socketMillis, httpMillis] = [2_000, 12_000]

/** Readers of events that have no position yet. They would miss the events of a call that overtakes them. */
export class NewReaders {
  private readonly readers = new Set<
    { readonly type: string; readonly id: string; readonly wait: Effect.Effect<void>; readonly release: () => void }
  >()

  /** Returns the function to call when the reader has begun or ended. */
  add(type: string, id: string): () => void {
    const latch = new Microtask.Latch()
    const release = (): void => {
      if (this.readers.delete(reader)) latch.openUnsafe()
    }
    const reader = { type, id, wait: latch.await, release }
    this.readers.add(reader)
    return release
  }

  /** Waits for a session, and then briefly for the readers. A reader that misses that holds up no later call. */
  wait(type: string, id: string, timeout: number, dialer: Dialer): Effect.Effect<void> {
    const own = [...this.readers].filter((one) => one.type === type && one.id === id)
    if (own.length === 0) return Effect.void
    const patience: Effect.Effect<void> = Effect.matchEffect(dialer.session, {
      onSuccess: (session) =>
        Effect.sleep(Math.min(timeout / 2, session instanceof HttpSession ? httpMillis : socketMillis)),
      onFailure: (setback) => Effect.andThen(backOff(0, setback), patience)
    })
    return Effect.map(
      Effect.timeoutOption(Effect.raceFirst(Effect.forEach(own, (one) => one.wait), patience), timeout * 0.9),
      () => own.forEach((one) => one.release())
    )
  }
}
