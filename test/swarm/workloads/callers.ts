/** The loop of the callers of a workload. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Draws } from "../Draws.js"
import type { Run } from "../Workload.js"

/** Runs callers until the faults have ended. Each does one operation after the other, with pauses between them. */
export const callers = <R>(
  run: Run,
  count: number,
  operation: (draws: Draws, caller: number) => Effect.Effect<unknown, never, R>
): Effect.Effect<void, never, R> =>
  Effect.forEach(Array.from({ length: count }, (_, caller) => caller), (caller) =>
    Effect.gen(function*() {
      const draws = run.draws.fork(`caller ${caller}`)
      while (!run.isHealed()) {
        yield* operation(draws, caller)
        yield* Effect.sleep(draws.chance(0.2) ? 1 : draws.between(1, 2 * run.configuration.tempo))
      }
    }), { concurrency: "unbounded", discard: true })

/** Runs effects at the same time. Each starts in a turn of its own, and a failure does not interrupt the earlier ones. */
export const together = <E, R>(effects: ReadonlyArray<Effect.Effect<unknown, E, R>>): Effect.Effect<void, E, R> =>
  Effect.flatMap(
    Effect.forEach(effects, (effect) => Effect.forkChild(effect)),
    (fibers) => Effect.forEach(fibers, Fiber.join, { discard: true })
  )
