import { expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { eagerly } from "../../src/fibers/Waits.js"

it("a result that is known at once needs no further task", () => {
  const seen: Array<number> = []
  Effect.runFork(Effect.map(eagerly<number>((resume) => resume(Effect.succeed(1))), (one) => seen.push(one)))
  expect(seen).toEqual([1])
})

it("a later result arrives", async () => {
  expect(await Effect.runPromise(eagerly((resume) => queueMicrotask(() => resume(Effect.succeed(1)))))).toBe(1)
})

it("an interruption cancels the wait", async () => {
  let cancels = 0
  await Effect.runPromise(Fiber.interrupt(Effect.runFork(eagerly(() => Effect.sync(() => void cancels++)))))
  expect(cancels).toBe(1)
})
