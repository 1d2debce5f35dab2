/**
 * Deadlines of a stop. A test that waits for a Scope to close cannot move its TestClock meanwhile, so a deadline on that
 * clock would never come. On a TestClock, these waits therefore also end when the time has stood still for a while.
 *
 * On every other clock they are ordinary waits, and use no real timer. So production keeps its deadlines, and a
 * simulation stays deterministic.
 *
 * @internal
 */
import type * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { clampedMillis } from "../fibers/clamping.js"
import * as Microtask from "../fibers/Microtask.js"
import * as Clocks from "./Clocks.js"
import { isTestClock, sleep } from "./Durations.js"

/** The real time that a stop gets while the clock stands still. */
const patienceMillis = 1_000

/** The real time of each further wait of the same stop. Several nodes with several services would else take long. */
const hurriedMillis = 100

/** On a busy machine much real time can pass between two steps of a test, so the event loop must also turn this often. */
const quietTurns = 256

/** For each clock, its reading and the real time when a stop last gave up. */
const lastGivenUp = new WeakMap<Clock.Clock, { readonly reading: bigint; readonly at: number }>()

/** Calls `onStill` when the clock has not moved for `realMillis`, if it `isAwaited`. Returns a function that cancels. */
const watch = (clock: Clock.Clock, realMillis: number, onStill: () => void, isAwaited = () => true): () => void => {
  let cancel: () => void
  const begin = (): void => {
    const reading = clock.monotonicTimeNanosUnsafe()
    const look = (turns: number): void => {
      if (clock.monotonicTimeNanosUnsafe() !== reading || !isAwaited()) return begin()
      if (turns === 0) return onStill()
      const next = setImmediate(() => look(turns - 1))
      cancel = () => clearImmediate(next)
    }
    const timer = setTimeout(() => look(quietTurns), Math.min(realMillis, 2 ** 31 - 1))
    cancel = () => clearTimeout(timer)
  }
  begin()
  return () => cancel()
}

/** `watch` with the patience of a stop. */
const watchStop = (clock: Clock.Clock, onStill: () => void): () => void => {
  const last = lastGivenUp.get(clock)
  const isSameStop = last?.reading === clock.monotonicTimeNanosUnsafe() && performance.now() - last.at < patienceMillis
  return watch(clock, isSameStop ? hurriedMillis : patienceMillis, () => {
    lastGivenUp.set(clock, { reading: clock.monotonicTimeNanosUnsafe(), at: performance.now() })
    onStill()
  })
}

const racing = <A, E, R, B, E2>(
  wait: Effect.Effect<A, E, R>,
  otherwise: Effect.Effect<B, E2>,
  watcher: (clock: Clock.Clock, onStill: () => void) => () => void
): Effect.Effect<A | B, E | E2, R> =>
  Effect.clockWith((clock): Effect.Effect<A | B, E | E2, R> =>
    isTestClock(clock)
      ? Effect.raceFirst(
        wait,
        Microtask.callback<B, E2>((resume) => Effect.sync(watcher(clock, () => resume(otherwise))))
      )
      : wait
  )

/** A wait of a stop. It ends with `otherwise` if a TestClock stands still. */
export const duringStop = <A, E, R, B, E2>(
  wait: Effect.Effect<A, E, R>,
  otherwise: Effect.Effect<B, E2>
): Effect.Effect<A | B, E | E2, R> => racing(wait, otherwise, watchStop)

/** Runs a finalizer that waits for others, and interrupts it if a TestClock stands still. */
export const finalizer = <R>(effect: Effect.Effect<unknown, never, R>): Effect.Effect<unknown, never, R> =>
  Effect.clockWith((clock) => isTestClock(clock) ? Effect.uninterruptible(duringStop(effect, Effect.void)) : effect)

/** `duringStop` with a patience of its own, which only counts while the wait `isAwaited`. */
export const unlessStill = <A>(
  wait: Effect.Effect<A>,
  realMillis: number,
  otherwise: A,
  isAwaited?: () => boolean
): Effect.Effect<A> =>
  racing(wait, Effect.succeed(otherwise), (clock, onStill) => watch(clock, realMillis, onStill, isAwaited))

/** Waits for the `ends` of interrupted fibers. One that cannot be interrupted may sleep on a TestClock, which nobody moves any more. */
export const forFibers = (clock: Clock.Clock, ends: Effect.Effect<void>): Effect.Effect<void> =>
  Clocks.asTestClock(clock) === undefined ? ends : Effect.uninterruptible(unlessStill(ends, patienceMillis, undefined))

/** Waits until `begin` calls its argument, or until a TestClock stands still. It is meant for finalizers. */
export const untilDone = (begin: (done: () => void) => void): Effect.Effect<void> =>
  Effect.clockWith((clock) =>
    Microtask.callback<void>((resume) => {
      const cancel = isTestClock(clock) ? watchStop(clock, () => resume(Effect.void)) : undefined
      begin(() => {
        cancel?.()
        resume(Effect.void)
      })
    })
  )

/** Sleeps until a stop gives up waiting. An infinite deadline never comes. */
export const deadline = (duration: Duration.Input): Effect.Effect<void> =>
  clampedMillis(duration) === Infinity ? sleep(duration) : duringStop(sleep(duration), Effect.void)

/**
 * A `deadline` after which work is abandoned while it still runs, such as the closing of a file. If a TestClock stands
 * still, that work gets the whole duration in real time.
 */
export const lastDeadline = (millis: number): Effect.Effect<void> =>
  millis === Infinity ? sleep(millis) : unlessStill<void>(sleep(millis), Math.max(millis, patienceMillis), undefined)
