import { Effect, Fiber } from "effect"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { expect, it } from "vitest"
import { scaled } from "../../scale.js"

const both = <A>(branch: Effect.Effect<A>) => Effect.all([branch, branch], { concurrency: 2 })

const interrupted = (effect: Effect.Effect<unknown>) =>
  Effect.flatMap(Effect.fork(effect), (fiber) => Effect.flatMap(Effect.fork(Fiber.interrupt(fiber)), Fiber.join))

it.each<Deterministic.Schedule>([{}, { strategy: "pct" }, { stall: { chance: 0.2, upTo: 5 } }])(
  "a concurrent Effect.all ends whenever it is interrupted, under %o",
  async (schedule) => {
    const program = Effect.forEach([both(Effect.never), both(both(Effect.never))], interrupted)
    const seeds = scaled(30)
    expect(await Effect.runPromise(Deterministic.check(program, { ...schedule, seeds }))).toBe(seeds)
  }
)
