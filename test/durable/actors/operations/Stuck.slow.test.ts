import { Effect, Fiber, Schedule } from "effect"
import { DurableActor, DurableActors } from "synod"
import { markRow } from "synod/durable/actors/internal/rows/records"
import { pauseKey } from "synod/durable/actors/internal/rows/rowKeys"
import { describe, expect } from "vitest"
import { call, message, notes, outcomeOf, post, puppet, range, story, together, work } from "../stage.js"
import { operatorAt } from "./operator.js"

const x = { type: "Shop", id: "x" }

const shop = (scripts = {}, options = {}) => {
  const Shop = puppet("Shop", {
    send: (self, text) => self.send(Shop, "x", message(text)),
    remind: (self, text) => self.remind(text, { after: 2_000 }, message(`note ${text}`)),
    run: (self, text) => self.run(work(text)),
    publish: (self, text) => void self.publish(text),
    ...scripts
  }, options)
  return Shop
}

describe("a stuck actor", () => {
  story(
    "is found from another node, shows what waits, and is freed without a loss",
    function*({ caller, host, logged }) {
      let isBroken = true
      const Shop = shop(
        { stall: (self) => (self.publish("lost"), isBroken ? Effect.never : "repaired") },
        { order: "relaxed" }
      )
      const a = yield* host("a", [Shop])
      const operator = operatorAt(yield* caller("web", [Shop]))
      for (const words of ["note first", "publish hello", "run hang", "remind later"]) {
        yield* a.run(
          call(Shop, "x", words)
        )
      }
      for (const words of ["stall", "note unwanted", "note behind"]) yield* a.run(call(Shop, "y", `send ${words}`))
      yield* Effect.sleep(4_000)
      expect((yield* operator.overview()).hosts).toMatchObject([{
        node: "a",
        report: { stuck: [{ ...x, mailbox: 3 }] }
      }])
      const found = yield* operator.describe(x)
      expect(found).toMatchObject({
        owner: "a",
        state: `["first"]`,
        activity: {
          status: "running",
          step: { description: `the step of Tell at Shop "x"` },
          jobs: [{ status: "running" }]
        },
        reminders: { items: [{ name: "later" }] },
        events: { items: [{ number: 1, json: `"hello"` }] },
        incoming: { items: [{ id: "y" }, { id: "y" }, { id: "y" }], isComplete: true }
      })
      expect((yield* operator.describe({ ...x, id: "y" })).sends.items).toMatchObject([x, x, x])
      expect((yield* Effect.flip(operator.setState({ ...x, json: "[]", revision: found.revision }))).message).toMatch(
        /interrupt it first/
      )
      expect(yield* operator.discard(found.incoming.items[1])).toBe(true)
      expect(yield* operator.discard(found.jobs.items[0])).toBe(true)
      expect(yield* operator.interrupt({ ...x, step: "an earlier one" })).toBe(false)
      expect(yield* operator.interrupt({ ...x, step: found.activity.step.id })).toBe(true)
      yield* Effect.sleep(3_000)
      const freed = yield* operator.describe(x)
      expect(freed).toMatchObject({ state: `["first","later","behind"]`, jobs: { items: [] }, events: found.events })
      expect(freed.deadLetters.items).toMatchObject([{ cause: "it was interrupted by on call" }])
      isBroken = false
      yield* operator.retry({ ...(yield* operator.deadLetters({})).items[0], force: true })
      expect((yield* Effect.delay(a.run(notes(Shop, "x")), 500)).at(-1)).toBe("repaired")
      expect(logged(/interrupt Shop "x", by on call: done/)).toHaveLength(1)
    }
  )

  story("has no defect if its handler uses self after the interruption has cut it off", function*({ host }) {
    const Shop = shop({
      deaf: (self) => Effect.uninterruptible(Effect.map(Effect.sleep(9_000), () => self.publish("")))
    })
    const a = yield* host("a", [Shop])
    yield* Effect.forkChild(a.run(outcomeOf(call(Shop, "x", "deaf"))))
    yield* Effect.delay(operatorAt(a).interrupt(x), 100)
    expect((yield* Effect.delay(operatorAt(a).describe(x), 10_000)).events.items).toEqual([])
  })

  story("is freed although its handler ignores the interruption", function*({ host }) {
    const Shop = shop({ deaf: () => Effect.uninterruptible(Effect.as(Effect.sleep(12_000), "late")) })
    const a = yield* host("a", [Shop])
    const asker = yield* Effect.forkChild(a.run(outcomeOf(call(Shop, "x", "deaf"))))
    yield* Effect.delay(a.run(Effect.flatMap(DurableActor.ref(Shop, "x"), DurableActors.interrupt)), 500)
    expect(yield* Fiber.join(asker)).toBe("StepFailed")
    expect(yield* Effect.delay(a.run(notes(Shop, "x")), 10_000)).toEqual([])
  })

  story("is freed from a finalizer that never ends", function*({ host }) {
    const Shop = shop({ open: () => Effect.addFinalizer(() => Effect.sleep(60_000)) })
    const a = yield* host("a", [Shop], { sleepAfter: 500 })
    yield* a.run(call(Shop, "x", "open"))
    const asker = yield* Effect.forkChild(Effect.delay(a.run(call(Shop, "x", "note awake")), 2_000))
    expect((yield* Effect.delay(operatorAt(a).describe(x), 3_000)).activity.step.description).toMatch(
      /behind its last stop/
    )
    yield* operatorAt(a).interrupt(x)
    expect(yield* Fiber.join(asker)).toBe("awake")
  })

  story("keeps its recent steps through the traffic of others", function*({ host }) {
    const Shop = shop()
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "send hang"))
    yield* a.run(call(Shop, "idle", "pass"))
    yield* a.run(together(range(4_100), (i) => post(Shop, `other ${i}`, "pass")))
    expect((yield* operatorAt(a).describe(x)).activity.recentSteps).toMatchObject([{ source: "ask", tag: "Ask" }])
    expect((yield* operatorAt(a).describe({ ...x, id: "idle" })).activity.recentSteps).toEqual([])
  })
})

story("looking wakes nobody, and shows the store while the owner is gone", function*({ caller, host }) {
  let wakes = 0
  const Shop = shop({ wake: () => void wakes++ }, { onWake: () => message("wake") })
  const a = yield* host("a", [Shop], { sleepAfter: 500 })
  const operator = operatorAt(yield* caller("web", [Shop]))
  yield* a.run(call(Shop, "x", "note one"))
  yield* Effect.delay(operator.describe(x), 2_000)
  expect([(yield* operator.describe(x)).activity.status, wakes]).toEqual(["asleep", 1])
  yield* a.kill
  expect(yield* operator.describe(x)).toMatchObject({
    activity: null,
    state: `["one"]`,
    problems: [expect.any(String)]
  })
})

story("a job that fails shows its error, and can be tried before its time", function*({ host }) {
  let attempts = 0
  const Shop = shop(
    { flaky: () => ++attempts === 1 ? Effect.never : "paid" },
    { jobOptions: { Work: { retry: Schedule.spaced("1 hour") } } }
  )
  const a = yield* host("a", [Shop], { jobTimeout: 300 })
  yield* a.run(call(Shop, "x", "run flaky"))
  const { jobs } = (yield* Effect.delay(operatorAt(a).describe(x), 1_000)).activity
  expect(jobs).toMatchObject([{ status: "delayed", failures: 1, lastError: expect.stringMatching(/jobTimeout/) }])
  yield* operatorAt(a).retry(jobs[0])
  expect(yield* Effect.delay(a.run(notes(Shop, "x")), 500)).toEqual(["paid"])
})

describe("a pause", () => {
  story("outlasts its host, delays nobody else, and loses nothing", function*({ host }) {
    let [attempts, wakes] = [0, 0]
    const Shop = shop(
      { slow: () => ++attempts === 1 ? Effect.never : "job", wake: (self) => void (self.id === "x" && wakes++) },
      { onWake: () => message("wake") }
    )
    const a = yield* host("a", [Shop])
    for (const words of ["run slow", "remind reminder"]) yield* a.run(call(Shop, "x", words))
    expect(yield* a.run(Effect.flatMap(DurableActor.ref(Shop, "x"), DurableActors.pause))).toBe(true)
    for (const words of ["send note 1", "send note 2", "remind own"]) yield* a.run(call(Shop, "y", words))
    yield* a.kill
    const b = yield* host("b", [Shop])
    expect(yield* Effect.delay(b.run(outcomeOf(call(Shop, "x", "note refused"))), 15_000)).toBe("Paused")
    expect([attempts, wakes, yield* b.run(notes(Shop, "y"))]).toEqual([1, 1, ["own"]])
    expect(yield* operatorAt(b).describe(x)).toMatchObject({ isPaused: true, state: null })
    yield* operatorAt(b).resume(x)
    expect((yield* Effect.delay(b.run(notes(Shop, "x")), 8_000)).toSorted()).toEqual(["1", "2", "job", "reminder"])
    expect(wakes).toBe(2)
  }, { partitions: 1, seeds: 3 })

  story("of an actor with many due reminders does not delay those of its neighbours", function*({ host }) {
    const Shop = shop({
      many: (self) => range(1_000).forEach((i) => self.remind(`r${i}`, { after: 1_000 }, message("pass")))
    })
    const a = yield* host("a", [Shop], { maxRemindersPerSecond: 50 })
    yield* a.run(call(Shop, "x", "many"))
    yield* operatorAt(a).pause(x)
    for (const round of range(5)) {
      yield* a.run(call(Shop, "y", "remind own"))
      expect(yield* Effect.delay(a.run(notes(Shop, "y")), 2_500)).toHaveLength(round + 1)
    }
    yield* operatorAt(a).resume(x)
    expect((yield* Effect.delay(operatorAt(a).describe(x), 40_000)).reminders.items).toEqual([])
  }, { partitions: 1 })

  story("answers the calls that wait behind a stuck step", function*({ host }) {
    const Shop = shop()
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "send hang"))
    const asker = yield* Effect.forkChild(Effect.delay(a.run(outcomeOf(call(Shop, "x", "note behind"))), 100))
    yield* Effect.delay(operatorAt(a).pause(x), 500)
    expect(yield* Fiber.join(asker)).toBe("Paused")
  })

  story("of the store holds jobs and reminders, and no calls", function*({ host, store }) {
    const Shop = shop()
    const writes = [{ table: "counters", key: pauseKey, value: markRow.encode({}) }]
    yield* store.commit([{ partition: 0, epoch: 0, sequence: 1, writes }])
    const a = yield* host("a", [Shop])
    for (const words of ["run note job", "remind reminder", "note call"]) yield* a.run(call(Shop, "x", words))
    expect(yield* Effect.delay(a.run(notes(Shop, "x")), 10_000)).toEqual(["call"])
    expect((yield* operatorAt(a).overview()).isPaused).toBe(true)
    yield* a.run(DurableActors.resume("store"))
    expect((yield* Effect.delay(a.run(notes(Shop, "x")), 1_000)).toSorted()).toEqual(["call", "job", "reminder"])
    expect((yield* operatorAt(a).overview()).isPaused).toBe(false)
  }, { partitions: 1 })
})

story("the descriptions of both ends say why a send waits, as the overview does", function*({ caller, host }) {
  const Shop = shop({ stall: () => Effect.never })
  const a = yield* host("a", [Shop])
  const operator = operatorAt(yield* caller("web", [Shop]))
  const reasonsIn = ({ waitingSends }) => waitingSends.map(({ key, reason }) => `${key}: ${reason}`)
  const reasonsAt = (id: string) => Effect.map(operator.describe({ ...x, id }), reasonsIn)
  yield* a.run(call(Shop, "y", "send stall"))
  expect(yield* reasonsAt("y")).toEqual([])
  yield* Effect.delay(a.run(call(Shop, "z", "send note later")), 1_000)
  yield* Effect.sleep(12_000)
  const [first, second] = reasonsIn((yield* operator.overview()).hosts[0].report)
  expect(yield* Effect.forEach(["x", "y", "z"], reasonsAt)).toEqual([[first, second], [first], [second]])
})
