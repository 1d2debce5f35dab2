/**
 * Waits that stay correct when Effect interrupts a fiber between any two operations.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { interrupt } from "../fibers/resumption.js"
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
 * `Effect.async` for work that an interruption must cancel. Effect 3 installs the result of `start` one operation after
 * the call, so it skips that result if the fiber is interrupted in between.
 */
export const cancellable = <A, E = never>(
  start: (resume: (result: Effect.Effect<A, E>) => void) => Effect.Effect<void>
): Effect.Effect<A, E> =>
  Effect.suspend(() => {
    let cancel: Effect.Effect<void> = Effect.void
    return Effect.onInterrupt(Microtask.callback<A, E>((resume) => void (cancel = start(resume))), () => cancel)
  })

/**
 * Runs a race or a timeout of a finalizer to its end. Effect 3 passes an interruption on to the fibers of a race, even
 * if their parent is uninterruptible.
 */
export const shielded = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.uninterruptible(
    Effect.flatten(Effect.flatMap(Microtask.forkDetach(Effect.interruptible(effect)), Microtask.awaitFiber))
  )

/** `Effect.forEach` with `concurrency`. That of Effect 3 never ends if it is interrupted before its first fiber has run. */
export const concurrently = <A, B, E, R>(
  items: ReadonlyArray<A>,
  f: (item: A) => Effect.Effect<B, E, R>,
  concurrency: number
): Effect.Effect<Array<B>, E, R> =>
  Effect.flatMap(Deferred.make<Array<B>, E>(), (outcome) => {
    if (items.length === 0) return Effect.succeed([])
    const results = Array.from<B>({ length: items.length })
    let [begun, ended] = [0, 0]
    const work = Effect.gen(function*() {
      while (begun < items.length) {
        const index = begun++
        results[index] = yield* f(items[index]!)
        if (++ended === items.length) yield* Deferred.succeed(outcome, results)
      }
    })
    const worker = Effect.catchCause(work, (cause) => Deferred.failCause(outcome, cause))
    return Effect.acquireUseRelease(
      Effect.forEach(items.slice(0, concurrency), () => Microtask.forkDetach(Effect.interruptible(worker))),
      () => Microtask.awaitDeferred(outcome),
      (workers) => {
        for (const fiber of workers) interrupt(fiber)
        return Effect.forEach(workers, (fiber) => Microtask.awaitFiber(fiber), { discard: true })
      }
    )
  })

/** Like `Effect.async`, but if `begin` itself gives the result, the fiber goes on at once and not in a later task. */
export const eagerly = <A, E = never>(
  begin: (resume: (result: Effect.Effect<A, E>) => void) => Effect.Effect<void> | void
): Effect.Effect<A, E> =>
  Effect.uninterruptibleMask((restore) => {
    let known: Effect.Effect<A, E> | undefined
    let onResult = (result: Effect.Effect<A, E>): void => void (known ??= result)
    const cancel = begin((result) => onResult(result))
    if (known !== undefined) return known
    const wait = Microtask.callback<A, E>((resume) => {
      if (known === undefined) onResult = resume
      else resume(known)
    })
    return Effect.onInterrupt(restore(wait), () => cancel ?? Effect.void)
  })
