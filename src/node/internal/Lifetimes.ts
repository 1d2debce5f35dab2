/**
 * Keeps the lifetimes of a node from overlapping, because each of them holds the lock of the journal. An actor gives up on
 * finalizers that are late. On a slow disk, its restart or its stop therefore comes before its files are closed.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Standstill from "../../time/Standstill.js"

/** It follows the 5 seconds that the actor gives its finalizers. */
const closingMillis = 20_000

/** The storages that have a journal on which a stop has given up. The stops of their other journals do not wait as long again. */
const stuck = new WeakSet<object>()

export class Lifetimes {
  private isOpen = false
  private readonly closed = new Microtask.Latch(true)

  constructor(private readonly name: string, private readonly storage: object) {}

  /** Runs `start` in a new Scope, once that of the previous lifetime has closed. */
  begin<A, E, R>(start: Effect.Effect<A, E, R>): Effect.Effect<A, E, Exclude<R, Scope.Scope> | Scope.Scope> {
    return this.closed.whenOpen(Effect.uninterruptibleMask((restore) =>
      Effect.gen({ self: this }, function*() {
        const [scope, started] = [yield* Scope.make(), new Microtask.Latch(false)]
        yield* this.setOpen(true)
        // a start that the actor has given up on may still take the lock
        yield* Effect.addFinalizer((exit) =>
          Effect.uninterruptible(Effect.ensuring(started.whenOpen(Scope.close(scope, exit)), this.setOpen(false)))
        )
        return yield* Effect.ensuring(restore(Scope.provide(start, scope)), started.open)
      })
    ))
  }

  /** Waits until the last lifetime has closed its files, or warns that it has not. It is a finalizer after that of the actor. */
  readonly awaitClosed: Effect.Effect<void> = Effect.suspend(() => {
    if (!this.isOpen) return Effect.void
    const givingUp = Effect.suspend(() => {
      stuck.add(this.storage)
      return ObservedLog.warning(
        `${this.name} has stopped, but its disk has not closed its files yet. Until it has, a new start ` +
          "fails with StorageLocked, and the folder must not be copied or moved"
      )
    })
    if (stuck.has(this.storage)) return givingUp
    return Effect.uninterruptible(
      Effect.raceFirst(this.closed.await, Effect.andThen(Standstill.deadline(closingMillis), givingUp))
    )
  })

  private setOpen(isOpen: boolean): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.isOpen = isOpen
      if (!isOpen) stuck.delete(this.storage)
      return isOpen ? this.closed.close : this.closed.open
    })
  }
}
