import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { withFiber } from "../../src/actor/internal/fiber.js"
import { interrupt } from "../../src/fibers/resumption.js"
import { concurrently } from "../../src/fibers/Waits.js"

const yields = (count: number) => Effect.forEach(Array.from({ length: count }), () => Effect.yieldNow)

it.effect("the results have the order of the items, and at most two run at once", () =>
  Effect.gen(function*() {
    let [running, most] = [0, 0]
    const double = (item: number) =>
      Effect.gen(function*() {
        most = Math.max(most, ++running)
        yield* yields(item)
        running--
        return 2 * item
      })
    expect(yield* concurrently([9, 1, 5, 0], double, 2)).toEqual([18, 2, 10, 0])
    expect(most).toBe(2)
    expect(yield* concurrently([], double, 2)).toEqual([])
  }))

it.effect("a failure interrupts the others, and waits for them", () =>
  Effect.gen(function*() {
    let ends = 0
    const slow = Effect.ensuring(Effect.never, Effect.map(yields(3), () => ends++))
    const failing = Effect.andThen(yields(3), Effect.fail("refused"))
    expect(yield* Effect.flip(concurrently([slow, failing], (one) => one, 2))).toBe("refused")
    expect(ends).toBe(1)
  }))

it.effect("an item that interrupts itself ends it", () =>
  Effect.gen(function*() {
    const exit = yield* Effect.exit(concurrently([Effect.never, Effect.interrupt], (one) => one, Infinity))
    expect(exit._tag).toBe("Failure")
  }))

/** Computes until the present turn of the fiber has had this number of operations. Effect ends a turn after 2,048. */
const computeUntil = (count: number): Effect.Effect<void> =>
  withFiber((fiber) => fiber.currentOpCount < count ? computeUntil(count) : Effect.void)

it.effect("an interruption ends it, wherever Effect cuts the turn in which it begins", () =>
  Effect.gen(function*() {
    const hanging: Array<number> = []
    for (let count = 2_000; count < 2_048; count++) {
      const all = concurrently([1, 2, 3], () => Effect.never, 2)
      const fiber = yield* Effect.forkDetach(Effect.andThen(computeUntil(count), all))
      yield* Effect.yieldNow
      interrupt(fiber)
      yield* yields(20)
      if (fiber.pollUnsafe() === undefined) hanging.push(count)
    }
    expect(hanging).toEqual([])
  }))
