/** Small programs with one bug each, which a run in the usual order never shows. */
import * as Effect from "effect/Effect"
import * as Ref from "effect/Ref"
import * as Semaphore from "effect/Semaphore"

/** Reads and then writes. The second reader can come in between. */
export const lostUpdate = Effect.gen(function*() {
  const balance = yield* Ref.make(0)
  const deposit = Effect.gen(function*() {
    const read = yield* Ref.get(balance)
    yield* Ref.set(balance, read + 10)
  })
  yield* Effect.all([deposit, deposit], { concurrency: "unbounded", discard: true })
  if ((yield* Ref.get(balance)) !== 20) yield* Effect.fail("a deposit is lost")
})

/** The same program with additional logging. */
export const lostUpdateLogged = Effect.gen(function*() {
  const balance = yield* Ref.make(0)
  const deposit = Effect.gen(function*() {
    yield* Effect.log("begins")
    const read = yield* Ref.get(balance)
    yield* Effect.logDebug("read", read)
    yield* Ref.set(balance, read + 10)
    yield* Effect.log("wrote", read + 10)
  })
  yield* Effect.all([deposit, deposit], { concurrency: "unbounded", discard: true })
  if ((yield* Ref.get(balance)) !== 20) yield* Effect.fail("a deposit is lost")
})

/** Two fibers take two locks in opposite orders. */
export const crossedLocks = Effect.gen(function*() {
  const left = yield* Semaphore.make(1)
  const right = yield* Semaphore.make(1)
  const both = (first: Semaphore.Semaphore, second: Semaphore.Semaphore) =>
    first.withPermits(1)(second.withPermits(1)(Effect.void))
  yield* Effect.all([
    Effect.withSpan(both(left, right), "leftFirst"),
    Effect.withSpan(both(right, left), "rightFirst")
  ], { concurrency: "unbounded", discard: true })
})

/** Two timers that fire at the same time. The program assumes that the one that was set first fires first. */
export const sameInstant = Effect.gen(function*() {
  let isOpen = false
  const opens = Effect.andThen(
    Effect.sleep("10 millis"),
    Effect.sync(() => {
      isOpen = true
    })
  )
  const enters = Effect.andThen(
    Effect.sleep("10 millis"),
    Effect.suspend(() => isOpen ? Effect.void : Effect.fail("it is shut"))
  )
  yield* Effect.all([opens, enters], { concurrency: "unbounded", discard: true })
})

/** Each fiber checks whether the place is free and takes it a moment later. They arrive 5 ms apart. */
export const staggered = Effect.gen(function*() {
  let inside = 0
  let isTaken = false
  const enter = (delay: number) =>
    Effect.gen(function*() {
      yield* Effect.sleep(delay)
      if (isTaken) return
      yield* Effect.yieldNow
      isTaken = true
      inside++
      yield* Effect.sleep(10)
      if (inside > 1) yield* Effect.fail("two are inside")
      inside--
      isTaken = false
    })
  yield* Effect.all([enter(0), enter(5)], { concurrency: "unbounded", discard: true })
})
