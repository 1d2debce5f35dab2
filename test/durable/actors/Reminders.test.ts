import { it } from "@effect/vitest"
import { Clock, Effect, Stream } from "effect"
import { TestClock } from "effect/testing"
import { DurableActor, DurableActors, Supervision } from "synod"
import { describe, expect } from "vitest"
import { alone } from "./bank.js"
import { call, deadLetters, message, notes, puppet, range, story } from "./stage.js"
import { all } from "./worker.js"

describe("a repeated reminder that onWake sets", () => {
  /** The actor sleeps after 500 ms, and a call wakes it every 2 seconds for 11 seconds. */
  const firings = function*(host, plan) {
    const fired = []
    let wakes = 0
    const Shop = puppet(
      "Shop",
      {
        wake: (self) => {
          const [every, text] = plan(wakes++)
          self.remind("r", { every }, message(`fire ${text}`))
        },
        fire: (_, text) => Effect.map(Clock.currentTimeMillis, (now) => fired.push([Math.floor(now / 1_000), text]))
      },
      { onWake: () => message("wake") }
    )
    const a = yield* host("a", [Shop], { sleepAfter: 500 })
    yield* Effect.replicateEffect(Effect.andThen(a.run(notes(Shop, "x")), Effect.sleep(1_900)), 6)
    expect(wakes).toBeGreaterThanOrEqual(6)
    return fired
  }

  story("keeps its time", function*({ host }) {
    expect(yield* firings(host, () => [5_000, "same"])).toEqual([[5, "same"], [10, "same"]])
  })

  story("keeps its time with another message", function*({ host }) {
    expect(yield* firings(host, (wake) => [5_000, `${wake}`])).toEqual([[5, "3"], [10, "6"]])
  })

  story("begins anew with another interval", function*({ host }) {
    expect(yield* firings(host, (wake) => [wake === 0 ? 5_000 : 7_000, "same"])).toEqual([[8, "same"]])
  })
})

story("a single reminder that onWake sets fires when it wakes its actor", function*({ host }) {
  let fired = 0
  const Shop = puppet(
    "Shop",
    { wake: (self) => self.remind("r", { after: 3_000 }, message("fire")), fire: () => fired++ },
    { onWake: () => message("wake") }
  )
  const a = yield* host("a", [Shop], { sleepAfter: 500 })
  yield* Effect.andThen(a.run(notes(Shop, "x")), Effect.sleep(4_000))
  expect(fired).toBe(1)
})

describe("an onWake that throws is a defect of a stored actor", () => {
  for (const waker of ["a call", "a reminder"]) {
    const defects = []
    story(`that ${waker} wakes`, function*({ host }) {
      let isBroken = false
      const Shop = puppet(
        "Shop",
        { plan: (self) => self.remind("r", { after: 5_000 }, message("pass")) },
        { onWake: () => isBroken ? JSON.parse("{") : message("pass") }
      )
      const a = yield* host("a", [Shop], { sleepAfter: 100 })
      yield* Effect.andThen(a.run(call(Shop, "x", "plan")), Effect.sleep(3_000))
      expect(defects).toEqual([])
      isBroken = true
      yield* waker === "a call" ? a.run(Effect.flip(call(Shop, "x", "pass", { timeout: 500 }))) : Effect.sleep(3_000)
      expect(defects.splice(0)).toEqual([expect.any(SyntaxError)])
    }, { allowsDefect: (defect) => defects.push(defect) > 0 })
  }
})

story("a singleton that cannot start tries again by itself", function*({ host }) {
  let [attempts, wakes] = [0, 0]
  const onWake = () => ++attempts < 3 ? JSON.parse("{") : message("wake")
  yield* host("a", [puppet("Shop", { wake: () => wakes++ }, { singletons: ["x"], onWake })])
  yield* Effect.sleep(20_000)
  expect([attempts, wakes]).toEqual([3, 1])
}, { crashes: true })

story("a repeated reminder that fails has one dead letter, with a count and the latest cause", function*({ host }) {
  let runs = 0
  const Shop = puppet(
    "Shop",
    {
      plan: (self) => self.remind("r", { every: 1_000 }, message("fail")),
      fail: () => Effect.die(`failure ${++runs}`)
    },
    { supervision: Supervision.restart({ intensity: 0 }) }
  )
  const a = yield* host("a", [Shop])
  yield* Effect.all([a.run(call(Shop, "x", "plan")), Effect.sleep(2_500), a.stop, a.restart(), Effect.sleep(2_000)])
  expect(yield* a.run(deadLetters)).toMatchObject([{ count: 4, cause: "failure 4" }])
}, { crashes: true })

describe("the events of a deleted actor", () => {
  const Shop = puppet("Shop", {
    publish: (self, count) => (range(Number(count)).forEach((n) => self.publish(`${n}`)), "published"),
    delete: (self) => self.delete()
  })

  story("go after a minute, and those of a new actor with its id stay", function*({ host, keys }) {
    const a = yield* host("a", [Shop], { lostAfter: 10_000 })
    yield* a.run(Effect.forEach(["publish 150", "delete", "publish 2"], (words) => call(Shop, "x", words)))
    expect(yield* Effect.delay(keys("events"), 55_000)).toHaveLength(152)
    expect(yield* Effect.delay(keys("events"), 10_000)).toHaveLength(2)
    const events = Effect.flatMap(
      DurableActor.ref(Shop, "x"),
      (ref) => all(Stream.take(DurableActor.events(ref, { after: 150 }), 2))
    )
    expect(yield* a.run(events)).toEqual([{ number: 151, event: "0" }, { number: 152, event: "1" }])
    expect(yield* keys("reminders")).toEqual([])
  })

  story("go without a run of onWake, which would bring the actor back", function*({ host, keys }) {
    const Waking = puppet(
      "Waking",
      {
        wake: (self) => self.remind("r", { every: 20_000 }, message("note tick")),
        end: (self) => (self.publish("last"), self.delete())
      },
      { onWake: () => message("wake") }
    )
    const a = yield* host("a", [Waking], { lostAfter: 10_000, sleepAfter: 5_000 })
    yield* Effect.andThen(a.run(call(Waking, "x", "end")), Effect.sleep(70_000))
    expect([yield* keys("events"), yield* keys("reminders")]).toEqual([[], []])
  })

  story("go at once if the store is nearly full", function*({ host, keys }) {
    const Large = puppet("Large", {
      publish: (self) => self.publish("x".repeat(93_000)),
      delete: (self) => self.delete()
    })
    const a = yield* host("a", [Large])
    yield* a.run(Effect.all([call(Large, "x", "publish"), Effect.sleep(11_000), call(Large, "x", "delete")]))
    expect(yield* keys("events")).toEqual([])
  }, { maxBytes: 100_000 })

  story("go also if its id is used and deleted again and again", function*({ host, keys }) {
    const a = yield* host("a", [Shop], { lostAfter: 10_000 })
    const round = Effect.all([call(Shop, "x", "publish 1"), call(Shop, "x", "delete"), Effect.sleep(20_000)])
    yield* a.run(Effect.replicateEffect(round, 12))
    expect((yield* keys("events")).length).toBeLessThanOrEqual(6)
    expect(yield* Effect.delay(keys("events"), 60_000)).toEqual([])
  })
})

it.effect("an idle node rests, so a reminder of seven days fires with one adjustment of a TestClock", () =>
  Effect.gen(function*() {
    let sleeps = 0
    const clock = yield* Clock.Clock
    const { sleep } = clock
    Object.assign(clock, { sleep: (duration) => (sleeps++, sleep.call(clock, duration)) })
    const Shop = puppet("Shop", { plan: (self) => self.remind("r", { after: "7 days" }, message("note fired")) })
    yield* Effect.provide(
      Effect.gen(function*() {
        yield* Effect.andThen(DurableActors.ready, call(Shop, "x", "plan"))
        yield* TestClock.adjust("7 days")
        yield* TestClock.adjust("1 second")
        expect(yield* notes(Shop, "x")).toEqual(["fired"])
        expect(sleeps).toBeLessThan(40)
      }),
      alone([Shop])
    )
  }))
