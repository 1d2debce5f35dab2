/**
 * Waits that stay correct when Effect interrupts a fiber between any two operations.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "./Microtask.js"

/**
 * Returns a function that runs effects one at a time, in the order of their arrival. The semaphore of Effect 3 loses its
 * permit if a fiber is interrupted just after it has taken it.
 */
export const makeMutex = () => {
  /** Only the first latch is open. */
  const queue: Array<Microtask.Latch> = []
  return <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.acquireUseRelease(
      Effect.sync(() => queue[queue.push(new Microtask.Latch(queue.length === 0)) - 1]!),
      (latch) => queue[0] === latch ? effect : Effect.andThen(latch.await, effect),
      (latch) =>
        Effect.sync(() => {
          queue.splice(queue.indexOf(latch), 1)
          queue[0]?.openUnsafe()
        })
    )
}

/**
 * Runs a race or a timeout of a finalizer to its end. Effect 3 passes an interruption on to the fibers of a race, even
 * if their parent is uninterruptible.
 */
export const shielded = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.uninterruptible(
    Effect.flatten(Effect.flatMap(Microtask.forkDetach(Effect.interruptible(effect)), Microtask.awaitFiber))
  )
