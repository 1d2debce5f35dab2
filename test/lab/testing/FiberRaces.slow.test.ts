/** The deterministic runtime finds races, although fibers start and resume each other without a scheduler. */
import { expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import * as Semaphore from "effect/Semaphore"
import { Deterministic } from "synod/testing"
import * as planted from "./planted.js"

/** Assumes that the first branch starts first. */
const firstBranch = Effect.suspend(() => {
  let isReady = false
  const use = Effect.suspend(() => isReady ? Effect.void : Effect.fail("it is not ready"))
  return Effect.all([Effect.sync(() => isReady = true), use], { concurrency: "unbounded" })
})

const { crossedLocks, lostUpdate, sameInstant } = planted

/** The least number of failures in 200 runs. */
const races = [
  ["a lost update", lostUpdate, {}, 2],
  ["crossed locks", crossedLocks, {}, 15],
  ["timers of one instant", sameInstant, {}, 60],
  ["an order of branches", firstBranch, { preemption: 0 }, 50]
] as const

for (const [name, program, options, least] of races) {
  it.effect(`it finds ${name}`, () =>
    Effect.gen(function*() {
      let failures = 0
      for (let seed = 1; seed <= 200; seed++) {
        if (Exit.isFailure((yield* Deterministic.run(program, { ...options, seed })).exit)) failures++
      }
      expect(failures).toBeGreaterThanOrEqual(least)
    }))
}

it.effect("a deadlock names every fiber", () =>
  Effect.gen(function*() {
    const program = Effect.gen(function*() {
      const [deferred, queue, permits] = yield* Effect.all([
        Deferred.make<void>(),
        Queue.unbounded(),
        Semaphore.make(0)
      ])
      yield* Effect.forkScoped(Effect.withSpan(Queue.take(queue), "taker"))
      yield* Effect.all([
        Effect.withSpan(Deferred.await(deferred), "reader"),
        Effect.withSpan(permits.take(1), "entrant")
      ], { concurrency: "unbounded" })
    })
    for (let seed = 1; seed <= 5; seed++) {
      const { exit } = yield* Deterministic.run(program, { seed })
      const { message } = Cause.squash(Exit.isFailure(exit) ? exit.cause : Cause.empty) as Error
      for (const name of ["#1", "taker", "reader", "entrant"]) expect(message).toContain(`${name} waits for`)
    }
  }))
