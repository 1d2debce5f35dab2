import { Clock, Effect, Fiber, Schedule } from "effect"
import { Supervision } from "synod"
import { expect } from "vitest"
import { call, message, notes, outcomeOf, puppet, range, story, together } from "./stage.js"

const slow = (ran = []) => puppet("Slow", { take: (_, millis) => (ran.push(millis), Effect.sleep(Number(millis))) })

/** Gives the outcome of a call, and its duration. */
const timed = (effect) =>
  Effect.gen(function*() {
    const begin = yield* Clock.currentTimeMillis
    return { outcome: yield* outcomeOf(effect), millis: (yield* Clock.currentTimeMillis) - begin }
  })

for (const place of ["its host", "another node"]) {
  story(
    `at three times its capacity from ${place}, an actor answers 80 % of its capacity, and refuses the rest early`,
    function*({ caller, host, logged }) {
      const ran = []
      const Slow = slow(ran)
      const a = yield* host("a", [Slow])
      const from = place === "its host" ? a : yield* caller("b", [Slow])
      const one = timed(call(Slow, "x", "take 60", { timeout: 1_000 }))
      const results = yield* from.run(together(range(600), (n) => Effect.delay(one, 20 * n)))
      const [answered, refused] = ["", "Overloaded"].map((kind) => results.filter(({ outcome }) => outcome === kind))
      expect(answered.length).toBeGreaterThanOrEqual(0.8 * 200)
      expect(answered.length + refused.length).toBe(600)
      expect(ran).toHaveLength(answered.length)
      expect(refused.filter(({ millis }) => millis < 100).length).toBeGreaterThan(0.9 * refused.length)
      expect(logged(/calls are refused, because Slow "x" cannot answer within/)).not.toEqual([])
    }
  )
}

story("a call that is refused as late learns what holds the mailbox", function*({ host }) {
  const supervision = Supervision.restart({ intensity: 50, backoff: Schedule.spaced(300) })
  const Shop = puppet(
    "Shop",
    { crash: () => Effect.die("planted"), begin: (self) => self.send(Shop, "crashing", message("crash")) },
    { supervision }
  )
  const a = yield* host("a", [Shop])
  yield* a.run(call(Shop, "x", "begin"))
  yield* Effect.forkChild(a.run(call(Shop, "hanging", "hang")))
  yield* Effect.sleep(1_000)
  const refusalAt = (id) => a.run(Effect.flip(call(Shop, id, "pass", { timeout: 5_000 })))
  expect((yield* refusalAt("hanging")).detail).toMatch(/, and the step of Ask at Shop "hanging" has lasted [\d.]+ s$/)
  expect((yield* refusalAt("crashing")).detail).toMatch(/, and Tell holds the mailbox .* after \d+ crashes of its/)
}, { crashes: true })

story("an ask whose deadline passes in the mailbox never runs, and its key stays unused", function*({ host }) {
  const Slow = slow()
  const a = yield* host("a", [Slow])
  const long = yield* Effect.forkChild(a.run(call(Slow, "x", "take 5000")))
  const late = outcomeOf(call(Slow, "x", "note late", { timeout: 1_000, key: "k" }))
  expect(["Overloaded", "Deadline"]).toContain(yield* Effect.delay(a.run(late), 100))
  yield* Fiber.join(long)
  expect(yield* a.run(notes(Slow, "x"))).toEqual([])
  expect(yield* a.run(late)).toBe("late")
})

story("asks that have expired behind a hung handler leave room in the mailbox", function*({ host }) {
  const Slow = slow()
  const a = yield* host("a", [Slow], { mailboxCapacity: 5 })
  yield* Effect.forkChild(a.run(call(Slow, "x", "take 5000")))
  yield* Effect.sleep(100)
  yield* a.run(together(range(5), () => outcomeOf(call(Slow, "x", "note late", { timeout: 500 }))))
  expect(yield* Effect.delay(a.run(call(Slow, "x", "note patient")), 1_000)).toBe("patient")
})

story("one long step does not make an actor refuse the next calls", function*({ host }) {
  const Slow = slow()
  const a = yield* host("a", [Slow])
  yield* a.run(call(Slow, "x", "take 10000"))
  const quick = outcomeOf(call(Slow, "x", "take 1", { timeout: 1_000 }))
  expect(yield* a.run(together(range(20), () => quick))).toEqual(Array(20).fill(""))
})

story("an actor that has been idle after slow steps accepts a burst", function*({ host }) {
  const Slow = slow()
  const a = yield* host("a", [Slow])
  yield* a.run(Effect.replicateEffect(call(Slow, "x", "take 10000"), 3))
  const burst = together(range(50), () => outcomeOf(call(Slow, "x", "take 5")))
  expect(yield* Effect.delay(a.run(burst), 2_000)).toEqual(Array(50).fill(""))
})

story("the calls to a hung actor leave a part of maxCalls to other actors", function*({ host }) {
  const Slow = slow()
  const a = yield* host("a", [Slow], { maxCalls: 50 })
  yield* Effect.replicateEffect(Effect.forkChild(a.run(outcomeOf(call(Slow, "hung", "hang")))), 60)
  const { detail } = yield* Effect.delay(Effect.flip(a.run(call(Slow, "hung", "hang"))), 100)
  expect(detail).toMatch(/calls wait for Slow.hung \(maxCalls\)/)
  expect(yield* a.run(call(Slow, "healthy", "note served"))).toBe("served")
})

story("a call that has never begun is refused before its deadline", function*({ host }) {
  const Slow = slow()
  const a = yield* host("a", [Slow])
  yield* Effect.forkChild(a.run(call(Slow, "x", "hang")))
  const late = (n) => Effect.delay(outcomeOf(call(Slow, "x", "pass", { timeout: 2_000 })), 100 + 70 * n)
  expect(yield* a.run(together(range(10), late))).toEqual(Array(10).fill("Overloaded"))
})
