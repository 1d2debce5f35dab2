/** A run does not depend on what the process has done before it. */
import { Effect, Fiber, Hash } from "effect"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { expect, it } from "vitest"

const twice = async <A>(program: Effect.Effect<A>) => {
  const run = () => Effect.runPromise(Effect.flatMap(Deterministic.run(program, { seed: 1 }), ({ exit }) => exit))
  return [await run(), await run()]
}

const fiberId = Effect.sync(() => Fiber.getCurrent()!.id)

it("the fibers of each run have the same ids, and those outside go on counting", async () => {
  const before = Effect.runSync(fiberId)
  const [first, second] = await twice(Effect.flatMap(Effect.forkChild(fiberId), Fiber.join))
  expect(second).toBe(first)
  expect(Effect.runSync(fiberId) - before).toBeGreaterThan(0)
  expect(Effect.runSync(fiberId) - before).toBeLessThan(100)
})

it("the first hash of an object that outlives a run does not shift the random numbers", async () => {
  const lasting = {}
  // oxlint-disable-next-line eslint/no-restricted-properties -- it is the subject
  const [first, second] = await twice(Effect.sync(() => (Hash.hash(lasting), Math.random())))
  expect(second).toBe(first)
})
