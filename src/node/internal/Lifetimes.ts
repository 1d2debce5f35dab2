/**
 * Keeps the lifetimes of a node from overlapping, because each of them holds the lock of the journal. An actor gives up on
 * finalizers that are late. On a slow disk, its restart or its stop therefore comes before its files are closed.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import { shielded } from "../../edition/Waits.js"
import * as Standstill from "../../time/Standstill.js"

/** With the 5 seconds of the actor, a stop stays below the 30 seconds after which Kubernetes kills a pod. */
const closingMillis = 20_000

export class Lifetimes {
  private isOpen = false
  private readonly closed = Effect.unsafeMakeLatch(true)

  constructor(private readonly name: string) {}

  /** Runs `start` in a new Scope, once that of the previous lifetime has closed. */
  begin<A, E, R>(start: Effect.Effect<A, E, R>): Effect.Effect<A, E, Exclude<R, Scope.Scope> | Scope.Scope> {
    return this.closed.whenOpen(Effect.uninterruptibleMask((restore) =>
      Effect.gen(this, function*() {
        const [scope, started] = [yield* Scope.make(), Effect.unsafeMakeLatch(false)]
        yield* this.setOpen(true)
        // a start that the actor has given up on may still take the lock
        yield* Effect.addFinalizer((exit) =>
          Effect.uninterruptible(Effect.ensuring(started.whenOpen(Scope.close(scope, exit)), this.setOpen(false)))
        )
        return yield* Effect.ensuring(restore(Scope.extend(start, scope)), started.open)
      })
    ))
  }

  /** Waits until the last lifetime has closed its files, or warns that it has not. Run it after the actor has ended. */
  readonly awaitClosed: Effect.Effect<void> = Effect.suspend(() => {
    if (!this.isOpen) return Effect.void
    const warning = Effect.logWarning(
      `${this.name} has stopped, but its disk has not closed its files yet. Until it has, a new start in this process ` +
        "fails with StorageLocked"
    )
    return Effect.raceFirst(this.closed.await, Effect.zipRight(Standstill.deadline(closingMillis), warning))
  })

  /** The same wait for a finalizer, which cannot be interrupted. */
  readonly finalizer: Effect.Effect<void> = Effect.suspend(() => this.isOpen ? shielded(this.awaitClosed) : Effect.void)

  private setOpen(isOpen: boolean): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.isOpen = isOpen
      return isOpen ? this.closed.close : this.closed.open
    })
  }
}
