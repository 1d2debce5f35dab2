/**
 * Decides when a network begins to connect under its name: when an endpoint has joined, and none has asked it to wait. A
 * connection replaces that of any other process with this name, and only the endpoints can tell whether there is one.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export class Admission {
  /** Once set, it stays. */
  isGranted = false
  private readonly latch = Effect.unsafeMakeLatch()
  readonly granted: Effect.Effect<void> = this.latch.await
  private waiting = 0

  /** Call it for each endpoint that joins. One that leaves no longer holds the others back. */
  join(admitted: Effect.Effect<void> | undefined): Effect.Effect<void, never, Scope.Scope> {
    return Effect.suspend(() => {
      this.waiting++
      const end = Effect.sync(() => {
        if (--this.waiting > 0) return
        this.isGranted = true
        this.latch.unsafeOpen()
      })
      if (admitted === undefined) return end
      return Effect.asVoid(Effect.forkScoped(Effect.ensuring(Effect.interruptible(admitted), end)))
    })
  }
}
