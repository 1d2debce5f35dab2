import { Effect, Fiber, Latch } from "effect"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { expect, it } from "vitest"
import { scaled } from "../../scale.js"

const both = <A>(branch: Effect.Effect<A>) => Effect.all([branch, branch], { concurrency: 2 })

const interrupted = (effect: Effect.Effect<unknown>) =>
  Effect.flatMap(
    Effect.forkChild(effect),
    (fiber) => Effect.flatMap(Effect.forkChild(Fiber.interrupt(fiber)), Fiber.join)
  )

it.each<Deterministic.Schedule>([{}, { strategy: "pct" }, { stall: { chance: 0.2, upTo: 5 } }])(
  "a concurrent Effect.all ends whenever it is interrupted, under %o",
  async (schedule) => {
    const program = Effect.forEach([both(Effect.never), both(both(Effect.never))], interrupted)
    const seeds = scaled(30)
    expect(await Effect.runPromise(Deterministic.check(program, { ...schedule, seeds }))).toBe(seeds)
  }
)

const wakingAnother = Effect.gen(function*() {
  const latch = yield* Latch.make()
  yield* Effect.forkChild(latch.await)
  yield* Effect.andThen(Effect.sleep(1), latch.open)
  for (let i = 0; i < 20; i++) yield* Effect.yieldNow
})

it.each([
  ["a race", Effect.forever(Effect.raceFirst(Effect.never, Effect.void)), 0],
  ["a fiber that has opened a latch", wakingAnother, 1]
])("%s ends whenever it is interrupted", async (_, effect, delay) => {
  const once = Effect.flatMap(Effect.forkChild(effect), (fiber) => Effect.delay(Fiber.interrupt(fiber), delay))
  const program = Effect.replicateEffect(delay === 0 ? interrupted(effect) : once, 20)
  const seeds = scaled(30)
  expect(await Effect.runPromise(Deterministic.check(program, { seeds }))).toBe(seeds)
})
