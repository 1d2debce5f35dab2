/** A replay finds the Clock of its body as the first run did. */
import { Activity } from "@effect/workflow"
import { Clock, Effect, Schedule } from "effect"
import { expect } from "vitest"
import { together } from "../durable-actors/stage.js"
import { body, finish, interrupt, signal, sleep, start, stateOf, statusAfter, story, wait } from "./office.js"

story("an activity that has timed out does not run again after a suspension", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const slowAtFirst = Effect.suspend(() => Effect.sleep(log.length === 1 ? 2_000 : 10))
      return yield* Effect.orElse(Effect.timeout(step("charge", slowAtFirst), 500), () => wait("manual"))
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("manual")), 3_000)
  expect([yield* a.run(finish()), log]).toEqual(["manual", ["charge"]])
})

story("a signal that has won against a sleep until a date keeps its win", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const deadline = Number(
        yield* step("deadline", Effect.map(Clock.currentTimeMillis, (now) => String(now + 2_000)))
      )
      const until = Effect.flatMap(Clock.currentTimeMillis, (now) => sleep("t", Math.max(0, deadline - now)))
      const winner = yield* Effect.race(wait("paid"), Effect.as(until, "timeout"))
      if (winner === "timeout") return yield* step("cancel")
      return yield* wait("shipped")
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("paid")), 300)
  yield* Effect.delay(a.run(signal("shipped")), 4_000)
  expect([yield* statusAfter(a, 1_000), log]).toEqual(["succeeded", ["deadline"]])
})

story("a retry that has run out of time does not go on in a replay", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const charge = step(
        "charge",
        Effect.suspend(() => log.length <= 3 ? Effect.delay(Effect.fail("down"), 2_000) : Effect.void)
      )
      const startedAt = yield* Clock.currentTimeMillis
      const isEarly = Effect.map(Clock.currentTimeMillis, (now) => now - startedAt < 5_000)
      return yield* Effect.orElse(Activity.retry(charge, { while: () => isEarly }), () => wait("manual"))
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("manual")), 10_000)
  expect([yield* a.run(finish()), log.length]).toEqual(["manual", 3])
})

story("a Schedule takes the same steps in a replay, and does not sleep again", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      let count = 0
      const tries = Effect.suspend(() => step(`try ${count++}`, Effect.delay(Effect.fail("down"), 1_000)))
      yield* Effect.ignore(Effect.retry(tries, Schedule.upTo(Schedule.spaced(2_000), 5_000)))
      return yield* wait("go")
    })
  )
  yield* a.run(start())
  expect(yield* statusAfter(a, 13_000)).toBe("waiting")
  yield* a.run(signal("go"))
  expect([yield* statusAfter(a, 300), log]).toEqual(["succeeded", ["try 0", "try 1", "try 2"]])
})

story("a long timeout of a wait takes no memory, and outlasts its host", function*({ host }) {
  const layer = body(function*() {
    return yield* Effect.orElse(Effect.timeout(wait("never"), 70_000), () => Effect.succeed("late"))
  })
  const a = yield* host("a", layer)
  yield* a.run(start())
  expect(yield* Effect.delay(a.run(stateOf()), 30_000)).toMatchObject({ status: "waiting", job: 0 })
  yield* a.stop
  const b = yield* host("b", layer)
  expect([yield* statusAfter(b, 35_000), yield* statusAfter(b, 7_000)]).toEqual(["waiting", "succeeded"])
})

story("a release may add and remove plain sleeps between recorded steps", function*({ host, log, step }) {
  const layerOf = (first, second) =>
    body(function*() {
      yield* Effect.delay(step("one"), first)
      yield* Effect.delay(step("two"), second)
      return yield* wait("go")
    })
  const a = yield* host("a", layerOf(100, 0))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 3_000)
  const b = yield* host("b", layerOf(0, 100))
  yield* b.run(signal("go"))
  expect([yield* statusAfter(b, 2_000), log]).toEqual(["succeeded", ["one", "two"]])
})

story("bodies in a plain pause leave their slots to others", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*(id) {
      if (id !== "quick") yield* Effect.sleep("1 hour")
      return yield* step(id)
    }),
    { engine: { maxRunning: 2 } }
  )
  yield* a.run(together(["x", "y"], (id) => start(id)))
  yield* a.run(together(["x", "y"], (id) => Effect.delay(interrupt(id), 100)))
  yield* a.run(start("quick"))
  expect([yield* statusAfter(a, 3_000, "quick"), yield* statusAfter(a, 1, "x")]).toEqual(["succeeded", "interrupted"])
})
