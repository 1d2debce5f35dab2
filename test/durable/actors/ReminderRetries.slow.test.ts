/** A short outage loses no timer: a reminder or the result of a job that crashes is tried again while its actor serves others. */
import { Clock, Effect } from "effect"
import { DurableActor, DurableActors, Supervision } from "synod"
import { describe, expect } from "vitest"
import { call, deadLetters, message, notes, post, puppet, range, story, work } from "./stage.js"
import { all } from "./worker.js"

const crashes = { crashes: true }
/** Fewer heartbeats make the long stories cheap. */
const slow = { lostAfter: 60_000 }
const reminders = all(DurableActors.reminders)
const operate = (how, type) => Effect.flatMap(DurableActor.ref(type, "x"), Reflect.get(DurableActors, how))

/** The script `need` crashes while the service is down. Each attempt first tells the actor "log" of itself. */
const makeSeat = (options = {}) => {
  const service = { isDown: true, attempts: [] }
  const need = (_, text) =>
    Effect.gen(function*() {
      service.attempts.push(yield* Clock.currentTimeMillis)
      if (text === "expired") yield* Effect.orDie(post(Seat, "log", "note called", { once: "log" }))
      return service.isDown ? yield* Effect.die("the service is down") : text
    })
  const Seat = puppet(
    "Seat",
    {
      need,
      reminder: (self, text) => self.remind("expiry", { after: 200 }, message(`need ${text || "expired"}`)),
      result: (self, texts) => (texts || "expired").split(" ").forEach((text) => self.run(work(`finish ${text}`))),
      finish: (_, text) => message(text === "fine" ? "note fine" : `need ${text}`),
      repeat: (self, millis) => self.remind("expiry", { every: Number(millis) }, message("need tick")),
      poll: (self) => self.remind("expiry", { every: 20, missed: "skip" }, message("need tick")),
      many: (self) => range(20).forEach((i) => self.remind(`${i}`, { after: "1 day" }, message("pass"))),
      wake: (self) => self.id === "x" && self.remind("expiry", { after: 5_000 }, message("need expired")),
      cancel: (self) => self.cancel("expiry"),
      named: (self, text) => self.run(work(`finish ${text}`), { name: "a=b@c/d" }),
      cancelJob: (self) => self.cancelJob("a=b@c/d"),
      send: (self) => self.send(Seat, "x", message("need expired")),
      echo: (self) => self.send(Seat, "x", message("note echo")),
      slowly: () => Effect.sleep(500),
      replaceLate: (self, text) => {
        self.run(work("finish old"), { name: "a=b@c/d" })
        for (const words of ["slowly", `named ${text || "fine"}`]) {
          self.send(Seat, self.id, message(words))
        }
      },
      delete: (self) => self.delete()
    },
    { order: "relaxed", ...options }
  )
  return { Seat, service }
}

for (const way of ["reminder", "result"]) {
  describe(`a ${way} that crashes`, () => {
    story("outlasts an outage of 15 seconds, holds nobody back, and is reported meanwhile", function*({ host }) {
      const { Seat, service } = makeSeat()
      const a = yield* host("a", [Seat])
      const stuck = a.run(Effect.map(DurableActors.DurableActors, (node) => node.report().stuck))
      yield* a.run(post(Seat, "x", way))
      yield* Effect.sleep(400)
      expect(yield* a.run(call(Seat, "x", "note served", { timeout: 100 }))).toBe("served")
      yield* Effect.sleep(15_000)
      const [report] = yield* stuck
      expect(report).toMatchObject({
        id: "x",
        reason: expect.stringMatching(`the ${way} Tell has crashed 9 times.*is down`)
      })
      expect(report.seconds).toBeGreaterThan(15)
      service.isDown = false
      yield* Effect.sleep(15_000)
      expect(yield* a.run(Effect.all([notes(Seat, "x"), notes(Seat, "log"), deadLetters, reminders])))
        .toEqual([["served", "expired"], ["called"], [], []])
      expect(yield* stuck).toEqual([])
    }, crashes)

    story("has 21 attempts over a pause, a handover and a restore, and is then a dead letter", function*(stage) {
      const { Seat, service } = makeSeat()
      const a = yield* stage.host("a", [Seat], slow)
      yield* Effect.all([a.run(post(Seat, "x", way)), Effect.sleep(10_000), a.run(operate("pause", Seat))])
      const before = service.attempts.length
      yield* Effect.all([Effect.sleep(100_000), a.stop])
      const b = yield* stage.host("b", [Seat], slow)
      expect(service.attempts.length).toBe(before)
      yield* Effect.all([b.run(operate("resume", Seat)), Effect.sleep(100_000), b.stop, stage.restore])
      const c = yield* stage.host("c", [Seat], slow)
      yield* Effect.sleep(700_000)
      expect(service.attempts.length).toBe(21)
      expect(service.attempts.at(-1) - service.attempts[0]).toBeGreaterThan(700_000)
      const letters = yield* c.run(deadLetters)
      expect([letters, yield* c.run(reminders)]).toMatchObject([[{ cause: "the service is down", count: 1 }], []])
      service.isDown = false
      yield* c.run(DurableActors.resend(letters[0].key))
      yield* Effect.sleep(1_000)
      expect(yield* c.run(Effect.all([notes(Seat, "x"), notes(Seat, "log")]))).toEqual([["expired"], ["called"]])
    }, crashes)

    story("follows an explicit supervision, also one that a deploy brings during the retries", function*({ host }) {
      const a = yield* host("a", [makeSeat().Seat])
      const { Seat, service } = makeSeat({ supervision: Supervision.restart({ intensity: 1 }) })
      yield* Effect.all([a.run(post(Seat, "x", way)), Effect.sleep(1_000), a.stop])
      const b = yield* host("b", [Seat])
      yield* Effect.all([b.run(post(Seat, "y", way)), Effect.sleep(3_000)])
      expect([service.attempts.length, (yield* b.run(deadLetters)).length, yield* b.run(reminders)]).toEqual([4, 2, []])
    }, crashes)

    story(
      `${way === "result" ? "outlasts" : "ends with"} a deletion, and ends with a purge`,
      function*({ host, keys }) {
        const { Seat, service } = makeSeat()
        const a = yield* host("a", [Seat])
        yield* Effect.all([a.run(post(Seat, "x", way)), a.run(post(Seat, "y", way)), Effect.sleep(4_000)])
        yield* Effect.all([a.run(operate("purge", Seat)), a.run(post(Seat, "y", "delete"))])
        expect((yield* keys("reminders")).length).toBe(way === "result" ? 1 : 0)
        service.isDown = false
        yield* Effect.sleep(5_000)
        expect(yield* a.run(Effect.all([notes(Seat, "x"), notes(Seat, "y")])))
          .toEqual([[], way === "result" ? ["expired"] : []])
      },
      crashes
    )

    story("can be discarded by the key that describe shows", function*({ host, keys }) {
      const { Seat } = makeSeat()
      const a = yield* host("a", [Seat])
      yield* Effect.all([a.run(post(Seat, "x", way)), Effect.sleep(5_000)])
      const [{ key, name }] = (yield* a.run(operate("describe", Seat))).reminders.items
      // its row moves at the next retry
      yield* Effect.sleep(5_000)
      expect([name, yield* a.run(DurableActors.discard(key))]).toEqual([way === "result" ? "result/0" : "expiry", true])
      expect(yield* keys("reminders")).toEqual([])
    }, crashes)

    story("is not reported while its actor is paused", function*({ host }) {
      const { Seat } = makeSeat()
      const a = yield* host("a", [Seat])
      const stuck = a.run(Effect.map(DurableActors.DurableActors, (node) => node.report().stuck.length))
      yield* Effect.all([a.run(post(Seat, "x", way)), Effect.sleep(10_000)])
      expect(yield* Effect.all([stuck, Effect.andThen(a.run(operate("pause", Seat)), stuck)])).toEqual([1, 0])
    }, crashes)

    let isFull = false
    const wrap = (store) => ({
      ...store,
      usage: Effect.sync(() => ({ bytes: isFull ? 100 : 0, maxBytes: 100, isFull, tables: {} })),
      commit: (batches) =>
        isFull && batches.some(({ writes }) => writes.some(({ table, value }) => table === "reminders" && value))
          ? Effect.as(Effect.sleep(2), batches.map(() => "Full"))
          : store.commit(batches)
    })
    story("waits while the store is full", function*({ host, logged }) {
      const { Seat, service } = makeSeat()
      isFull = false
      const a = yield* host("a", [Seat])
      yield* a.run(post(Seat, "x", `${way} late`))
      isFull = true
      yield* Effect.sleep(20_000)
      expect(logged(/the store is full/)).not.toEqual([])
      isFull = service.isDown = false
      yield* Effect.sleep(30_000)
      expect(yield* a.run(Effect.all([notes(Seat, "x"), deadLetters, reminders]))).toEqual([["late"], [], []])
    }, { ...crashes, wrap })
  })
}

for (const first of ["pass", "many"]) {
  const place = first === "many" ? "a collection" : "the row of its actor"
  story(`a retry whose name is in ${place} can be cancelled and replaced`, function*({ host }) {
    const { Seat, service } = makeSeat()
    const a = yield* host("a", [Seat])
    for (const id of ["x", "y", "z"]) yield* a.run(Effect.all([post(Seat, id, first), post(Seat, id, "reminder old")]))
    yield* Effect.sleep(3_000)
    yield* a.run(Effect.all([post(Seat, "x", "cancel"), post(Seat, "y", "reminder new")]))
    service.isDown = false
    yield* Effect.sleep(5_000)
    expect(yield* a.run(Effect.forEach(["x", "y", "z"], (id) => notes(Seat, id)))).toEqual([[], ["new"], ["old"]])
  }, crashes)
}

story("a deletion ends the report of a failing reminder whose name is in a collection", function*({ host }) {
  const { Seat } = makeSeat()
  const a = yield* host("a", [Seat])
  const stuck = Effect.map(
    DurableActors.DurableActors,
    (node) => JSON.stringify(node.report()).match(/is tried again/g)?.length ?? 0
  )
  for (const id of ["x", "y", "z"]) yield* a.run(Effect.all([post(Seat, id, "many"), post(Seat, id, "reminder old")]))
  yield* Effect.sleep(10_000)
  expect(yield* a.run(stuck)).toBe(3)
  const parts = [DurableActor.part(Seat, "y", message("delete")), DurableActor.part(Seat, "z", message("pass"))]
  yield* a.run(Effect.all([post(Seat, "x", "delete"), DurableActor.transaction(parts)]))
  expect(yield* a.run(Effect.delay(stuck, 500))).toBe(1)
}, crashes)

story("onWake does not put off a retry, which keeps the keys of its calls", function*({ host }) {
  const { Seat, service } = makeSeat({ onWake: () => message("wake") })
  const a = yield* host("a", [Seat], { sleepAfter: 300 })
  yield* Effect.all([a.run(notes(Seat, "x")), Effect.sleep(9_500)])
  const [before] = yield* a.run(reminders)
  yield* a.run(notes(Seat, "x"))
  expect(yield* a.run(reminders)).toEqual([before])
  service.isDown = false
  yield* Effect.sleep(3_500)
  expect(yield* a.run(Effect.all([notes(Seat, "x"), notes(Seat, "log")]))).toEqual([["expired"], ["called"]])
}, crashes)

story("a repeated reminder is retried until its next time, and keeps its phase", function*({ host }) {
  const { Seat, service } = makeSeat()
  const a = yield* host("a", [Seat])
  const due = Effect.map(a.run(reminders), ([one]) => one.due.getTime())
  yield* a.run(post(Seat, "x", "repeat 10000"))
  const first = yield* due
  yield* Effect.sleep(19_000)
  expect([service.attempts.length, yield* due]).toEqual([8, first + 10_000])
  yield* Effect.sleep(3_000)
  service.isDown = false
  yield* Effect.sleep(3_000)
  expect([yield* a.run(notes(Seat, "x")), yield* due]).toEqual([["tick"], first + 20_000])
  expect(yield* a.run(deadLetters)).toMatchObject([{ count: 1 }])
}, crashes)

story("a few crashes of a frequent reminder make no dead letter", function*({ host }) {
  const { Seat, service } = makeSeat()
  const a = yield* host("a", [Seat])
  yield* Effect.all([a.run(post(Seat, "x", "poll")), Effect.sleep(500)])
  service.isDown = false
  yield* Effect.sleep(1_000)
  expect(yield* a.run(notes(Seat, "x"))).toContain("tick")
  expect(yield* a.run(deadLetters)).toEqual([])
}, crashes)

story("results pass one that crashes, and those beyond 100 wait in the outbox", function*({ host, keys }) {
  const { Seat, service } = makeSeat()
  const a = yield* host("a", [Seat])
  yield* Effect.all([a.run(post(Seat, "x", "result 0 fine")), Effect.sleep(100)])
  expect(yield* a.run(notes(Seat, "x"))).toEqual(["fine"])
  yield* Effect.all([a.run(post(Seat, "x", `result ${range(103).slice(1).join(" ")}`)), Effect.sleep(1_000)])
  expect([(yield* keys("reminders")).length, (yield* keys("outbox")).length]).toEqual([100, 3])
  service.isDown = false
  yield* Effect.sleep(5_000)
  expect((yield* a.run(notes(Seat, "x"))).toSorted()).toEqual(["fine", ...range(103).map(String)].sort())
}, crashes)

for (const [way, order] of [["reminder", "relaxed"], ["result", "relaxed"], ["result", "strict"]]) {
  story(
    `the calls of a retried ${order} ${way} outlast keyLifetime, and their keys go after its commit`,
    function*(stage) {
      const { Seat, service } = makeSeat({ order })
      const a = yield* stage.host("a", [Seat], { ...slow, keyLifetime: 10_000 })
      yield* Effect.all([a.run(post(Seat, "x", way)), Effect.sleep(45_000)])
      service.isDown = false
      yield* Effect.sleep(30_000)
      expect(yield* a.run(Effect.all([notes(Seat, "x"), notes(Seat, "log")]))).toEqual([["expired"], ["called"]])
      expect([(yield* stage.keys("keys")).length, yield* Effect.delay(stage.keys("keys"), 450_000)]).toEqual([1, []])
    },
    crashes
  )
}

for (const downMillis of [0, 200_000]) {
  story(
    `the calls of a send that fails for ${downMillis} ms take effect once, and last for two lifetimes more`,
    function*({ host, keys }) {
      const { Seat, service } = makeSeat({ order: "strict" })
      service.isDown = downMillis > 0
      const a = yield* host("a", [Seat], { ...slow, keyLifetime: 10_000 })
      yield* Effect.all([a.run(post(Seat, "x", "send")), Effect.sleep(downMillis)])
      service.isDown = false
      yield* Effect.sleep(downMillis > 0 ? 120_000 : 60_000)
      expect(yield* a.run(Effect.all([notes(Seat, "x"), notes(Seat, "log")]))).toEqual([["expired"], ["called"]])
      expect(yield* keys("keys")).toEqual([])
    },
    crashes
  )
}

describe("a result that waits", () => {
  for (const [words, expected] of [["named new", ["new", "other"]], ["cancelJob", ["other"]]]) {
    story(`ends with the next "${words}", as a dead letter, also at another owner`, function*({ host, logged }) {
      const { Seat, service } = makeSeat()
      const a = yield* host("a", [Seat])
      yield* a.run(Effect.all([post(Seat, "x", "named old"), post(Seat, "x", "result other")]))
      yield* Effect.all([Effect.sleep(7_000), a.stop])
      const b = yield* host("b", [Seat])
      yield* b.run(post(Seat, "x", words))
      service.isDown = false
      expect(yield* Effect.delay(b.run(notes(Seat, "x")), 10_000)).toEqual(expected)
      const letters = yield* b.run(deadLetters)
      expect(letters).toMatchObject([{ message: { text: "old" }, needsForce: true, passedBy: ["Tell"] }])
      expect(logged(/is a dead letter.*cancelled or replaced/)).toHaveLength(1)
      expect(logged(/Tell has crashed at Seat\/x/)).not.toEqual([])
      expect((yield* Effect.flip(b.run(DurableActors.resend(letters[0].key)))).reason).toBe("Unsupported")
      yield* b.run(DurableActors.resend(letters[0].key, { force: true }))
      expect(yield* Effect.delay(b.run(notes(Seat, "x")), 1_000)).toEqual([...expected, "old"])
    }, crashes)
  }

  story("is a dead letter if the result of its successor crashes too", function*({ host }) {
    const { Seat } = makeSeat()
    const a = yield* host("a", [Seat])
    yield* Effect.all([a.run(notes(Seat, "x")), a.run(post(Seat, "x", "replaceLate new")), Effect.sleep(1_000)])
    expect(yield* a.run(Effect.all([deadLetters, reminders])))
      .toMatchObject([[{ message: { text: "old" } }], [{ message: { text: "new" } }]])
  }, crashes)

  story("may cancel its own name, and others that are together larger than a step", function*({ host }) {
    let isDown = true
    const names = ["a", "b", "c", "own"]
    const Shop = puppet(
      "Shop",
      {
        start: (self) => names.forEach((name) => self.run(work(`job ${name}`), { name })),
        job: (_, name) => message(name === "own" ? "stop" : `fail ${"-".repeat(8_000)}`),
        fail: () => Effect.die("down"),
        stop: (self) => isDown ? Effect.die("down") : (names.forEach((name) => self.cancelJob(name)), "stopped")
      },
      { order: "relaxed" }
    )
    const a = yield* host("a", [Shop], { maxStepBytes: 20_000 })
    yield* Effect.all([a.run(post(Shop, "x", "start")), Effect.sleep(500)])
    isDown = false
    expect(yield* Effect.delay(a.run(Effect.all([notes(Shop, "x"), reminders])), 2_000)).toEqual([["stopped"], []])
    expect(yield* a.run(deadLetters)).toHaveLength(3)
  }, crashes)

  story("ends with the result of its successor, if its job was replaced before it crashed", function*({ host }) {
    const { Seat, service } = makeSeat()
    const a = yield* host("a", [Seat])
    yield* a.run(notes(Seat, "x"))
    // the job ends during the slow step, so its result is behind the replacement
    yield* Effect.all([a.run(post(Seat, "x", "replaceLate")), Effect.sleep(1_000)])
    service.isDown = false
    expect([yield* Effect.delay(a.run(notes(Seat, "x")), 3_000), service.attempts.length > 0]).toEqual([["fine"], true])
    expect(yield* a.run(deadLetters)).toMatchObject([{ needsForce: true }])
  }, crashes)

  story("outlasts the retried dead letter of an earlier result", function*({ host }) {
    const earlier = makeSeat({ supervision: Supervision.resume }).Seat
    const a = yield* host("a", [earlier])
    yield* Effect.all([a.run(post(earlier, "x", "named old")), Effect.sleep(1_000), a.stop])
    const { Seat, service } = makeSeat()
    const b = yield* host("b", [Seat])
    yield* Effect.all([b.run(post(Seat, "x", "named new")), Effect.sleep(4_000)])
    service.isDown = false
    yield* b.run(DurableActors.resend((yield* b.run(deadLetters))[0].key, { force: true }))
    expect(yield* Effect.delay(b.run(notes(Seat, "x")), 5_000)).toEqual(["old", "new"])
  }, crashes)

  story("has a key that never discards another one", function*({ host }) {
    const { Seat, service } = makeSeat()
    const a = yield* host("a", [Seat])
    yield* Effect.all([a.run(post(Seat, "x", "result first")), Effect.sleep(1_000)])
    const [{ key }] = (yield* a.run(operate("describe", Seat))).reminders.items
    service.isDown = false
    yield* Effect.sleep(2_000)
    service.isDown = true
    yield* Effect.all([a.run(post(Seat, "x", "result second")), Effect.sleep(1_000)])
    expect([yield* a.run(DurableActors.discard(key)), (yield* a.run(reminders)).length]).toEqual([false, 1])
  }, crashes)

  story("holds back later results and the actor's own sends, if its type has strict order", function*({ host }) {
    const { Seat, service } = makeSeat({ order: "strict" })
    const a = yield* host("a", [Seat])
    for (const words of ["named old", "echo", "named fine"]) yield* Effect.delay(a.run(post(Seat, "x", words)), 2_000)
    expect(yield* Effect.delay(a.run(Effect.all([notes(Seat, "x"), reminders])), 2_000)).toEqual([[], []])
    service.isDown = false
    expect(yield* Effect.delay(a.run(notes(Seat, "x")), 15_000)).toEqual(["old", "echo", "fine"])
  }, crashes)
})

story("reminders that hang again and again leave most of the time to callers", function*({ host }) {
  const Slow = puppet("Slow", {
    plan: (self) => range(5).forEach((i) => self.remind(`${i}`, { after: 100 }, message("hang")))
  })
  const a = yield* host("a", [Slow], { stepTimeout: 2_000 })
  yield* Effect.andThen(a.run(call(Slow, "x", "plan")), Effect.sleep(11_000))
  const probe = Effect.delay(Effect.isSuccess(a.run(call(Slow, "x", "pass", { timeout: 200 }))), 300)
  const served = (yield* Effect.replicateEffect(probe, 80)).filter(Boolean)
  expect(served.length).toBeGreaterThan(50)
  const waiting = yield* a.run(reminders)
  expect([waiting.length, yield* a.run(deadLetters)]).toEqual([5, []])
}, crashes)
