import { Effect } from "effect"
import { describe, expect } from "vitest"
import { call, mail, message, notes, outcomeOf, puppet, range, story, together, work } from "./stage.js"

describe("the outbox", () => {
  const begin = function*(host) {
    const Sink = puppet("Sink")
    const Source = puppet("Source", {
      send: (self, to) => self.send(Sink, to, message(to.startsWith("hung") ? "hang" : "note sent")),
      run: (self) => self.run(work("hang"))
    })
    const a = yield* host("a", [Source, Sink], { maxOutboxBytes: 50_000, handoverTimeout: 1 })
    /** Makes calls until one fails, and gives that failure. */
    const fill = (next) => Effect.flip(a.run(Effect.forEach(range(200), (n) => call(Source, ...next(n)))))
    const expectRoom = Effect.gen(function*() {
      yield* a.run(call(Source, "good", "send healthy"))
      expect(yield* Effect.delay(a.run(notes(Sink, "healthy")), 100)).toEqual(["sent"])
    })
    return { expectRoom, fill }
  }
  const cases = {
    "one hung receiver": [(n) => [`${n}`, "send hung"], /the sends to Sink "hung"/],
    "one sender": [(n) => ["greedy", `send hung${n}`], /the sends and jobs of Source "greedy"/],
    "one class of jobs": [(n) => [`${n}`, "run"], /the jobs Work of Source/]
  }
  for (const [name, [next, culprit]] of Object.entries(cases)) {
    story(`refuses ${name} by name, and keeps room for the others`, function*({ host }) {
      const { expectRoom, fill } = yield* begin(host)
      expect(yield* fill(next)).toMatchObject({ reason: "OutboxFull", detail: expect.stringMatching(culprit) })
      yield* expectRoom
    })
  }

  story("keeps room beside a relay whose receiver hangs", function*({ host }) {
    const Sink = puppet("Sink")
    const Source = puppet("Source", {
      loop: (self) => {
        self.send(Sink, "hung", message(`hang ${"x".repeat(1_000)}`))
        self.send(Source, self.id, message("loop"))
      },
      own: (self) => self.send(Source, "other", message("pass"))
    })
    const a = yield* host("a", [Source, Sink], { maxOutboxBytes: 50_000 })
    yield* Effect.andThen(a.run(call(Source, "relay", "loop")), Effect.sleep(2_000))
    expect(yield* a.run(outcomeOf(call(Source, "good", "own")))).toBe("")
  })

  story("keeps room beside large results of jobs that their actor handles slowly", function*({ host }) {
    let handled = 0
    const Source = puppet("Source", {
      flood: (self) => range(20).forEach(() => self.run(work("large"))),
      large: () => "x".repeat(10_000),
      note: (self) => Effect.map(Effect.sleep(500), () => (handled++, self.send(Source, "other", message("pass")))),
      own: (self) => self.send(Source, "other", message("pass"))
    })
    const a = yield* host("a", [Source], { maxOutboxBytes: 100_000 })
    yield* Effect.andThen(a.run(call(Source, "greedy", "flood")), Effect.sleep(200))
    expect(yield* a.run(outcomeOf(call(Source, "good", "own")))).toBe("")
    yield* Effect.sleep(15_000)
    expect(handled).toBe(20)
  })

  story("admits a step that frees more than it sends, also beyond the limit", function*({ host }) {
    let handled = 0
    const Source = puppet("Source", {
      flood: (self) => range(12).forEach(() => self.send(Source, "x", message(`relay ${"x".repeat(20_000)}`))),
      relay: (self) => (handled++, self.send(Source, "other", message("note relayed")))
    })
    const a = yield* host("a", [Source], { maxOutboxBytes: 50_000 })
    yield* a.run(call(Source, "x", "flood"))
    expect(yield* Effect.delay(a.run(notes(Source, "other")), 2_000)).toHaveLength(12)
    expect(handled).toBe(12)
  })

  story("refuses the sends to one type by name, and keeps room for other types", function*({ host }) {
    const Hung = puppet("Hung")
    const Source = puppet("Source", {
      send: (self) => self.send(Hung, self.id, message("hang")),
      own: (self) => self.send(Source, "other", message("pass"))
    })
    const a = yield* host("a", [Source, Hung], { maxOutboxBytes: 50_000 })
    const error = yield* Effect.flip(a.run(Effect.forEach(range(200), (n) => call(Source, `${n}`, "send"))))
    expect(error.detail).toMatch(/the sends to actors of Hung/)
    expect(yield* a.run(outcomeOf(call(Source, "good", "own")))).toBe("")
  })
})

describe("jobs that hang", () => {
  const begin = function*(host) {
    const running = []
    const scripts = {
      stall: ({ id }) => (running.push(id), Effect.never),
      flood: (self, count) => range(Number(count)).forEach(() => self.run(work("stall"))),
      work: (self) => self.run(work("note worked")),
      mail: (self) => self.run(mail("note mailed"))
    }
    const [Bad, Good] = [puppet("Bad", scripts), puppet("Good", scripts)]
    const a = yield* host("a", [Bad, Good], { maxRunningJobs: 64 })
    const notesAfter = (type, id, script) =>
      a.run(Effect.andThen(call(type, id, script), Effect.delay(notes(type, id), 100)))
    return { a, Bad, Good, notesAfter, running }
  }

  story("in many actors leave places to other classes and types", function*({ host }) {
    const { Bad, Good, a, notesAfter, running } = yield* begin(host)
    yield* a.run(together(range(100), (n) => call(Bad, `${n}`, "flood 1")))
    expect(yield* notesAfter(Bad, "x", "mail")).toEqual(["mailed"])
    expect(yield* notesAfter(Good, "x", "work")).toEqual(["worked"])
    expect(running.length).toBeGreaterThanOrEqual(48)
    expect(running.length).toBeLessThan(64)
  })

  story("in one actor leave places to the other actors of their class", function*({ host }) {
    const { Bad, a, notesAfter } = yield* begin(host)
    yield* Effect.andThen(a.run(call(Bad, "greedy", "flood 100")), Effect.sleep(100))
    expect(yield* notesAfter(Bad, "x", "work")).toEqual(["worked"])
  })
})

story("the actors of a class of jobs get its places in turns", function*({ host }) {
  const order = []
  const Shop = puppet(
    "Shop",
    {
      take: ({ id }) => (order.push(id), Effect.sleep(100)),
      run: (self, count) => range(Number(count)).forEach(() => self.run(work("take")))
    },
    { jobOptions: { Work: { concurrency: 1 } } }
  )
  const a = yield* host("a", [Shop])
  yield* a.run(Effect.andThen(call(Shop, "a", "run 6"), call(Shop, "b", "run 2")))
  yield* Effect.sleep(1_000)
  expect(order.join("")).toBe("aababaaa")
})

story("a backlog of reminders keeps to the rate, and does not delay another type", function*({ host }) {
  const fired = { Many: 0, Few: 0 }
  const typeOf = (name) =>
    puppet(name, {
      plan: (self, words) => {
        const [count, after] = words.split(" ").map(Number)
        for (const n of range(count)) self.remind(`${n}`, { after }, message("fire"))
      },
      fire: () => fired[name]++
    })
  const [Many, Few] = [typeOf("Many"), typeOf("Few")]
  const a = yield* host("a", [Many, Few], { maxRemindersPerSecond: 100 })
  yield* a.run(
    together(range(8), (n) => Effect.all([call(Many, `${n}`, "plan 80 1000"), call(Few, `${n}`, "plan 2 2000")]))
  )
  yield* Effect.sleep(3_000)
  expect(fired.Few).toBe(16)
  expect(fired.Many + fired.Few).toBeLessThanOrEqual(220)
  yield* Effect.sleep(6_000)
  expect(fired).toEqual({ Many: 640, Few: 16 })
})

story("reminders that are declined again and again do not starve the later ones", function*({ host }) {
  let [isBroken, hasFired] = [false, false]
  const Shop = puppet(
    "Shop",
    {
      plan: (self) => range(100).forEach((n) => self.remind(`${n}`, { after: 2_000 }, message("pass"))),
      later: (self) => self.remind("r", { after: 3_000 }, message("fire")),
      fire: () => hasFired = true,
      wake: () => {}
    },
    { onWake: () => isBroken && !hasFired ? JSON.parse("{") : message("wake"), singletons: ["good"] }
  )
  const a = yield* host("a", [Shop], { maxRemindersPerSecond: 10, sleepAfter: 100 })
  yield* a.run(Effect.all([call(Shop, "bad", "plan"), call(Shop, "good", "later")]))
  isBroken = true
  yield* Effect.sleep(25_000)
  expect(hasFired).toBe(true)
}, { partitions: 1, allowsDefect: (defect) => defect instanceof SyntaxError })

story("a reminder that finds no room in the outbox does not block the calls of its actor", function*({ host }) {
  const Shop = puppet("Shop", {
    plan: (self) => self.remind("r", { every: 100 }, message("run")),
    run: (self) => self.run(work("hang")),
    cancel: (self) => (self.cancel("r"), "cancelled")
  })
  const a = yield* host("a", [Shop], { outboxCapacity: 3 })
  yield* a.run(call(Shop, "x", "plan"))
  expect(yield* Effect.delay(a.run(call(Shop, "x", "cancel", { timeout: 1_000 })), 3_000)).toBe("cancelled")
})

story("an actor that doubles its messages to itself still answers calls", function*({ host }) {
  const Shop = puppet("Shop", { double: (self) => range(2).forEach(() => self.send(Shop, "x", message("double"))) })
  const a = yield* host("a", [Shop], { outboxCapacity: 5 })
  yield* a.run(call(Shop, "x", "double"))
  expect(yield* Effect.delay(a.run(call(Shop, "x", "note served", { timeout: 1_000 })), 3_000)).toBe("served")
})

describe("a burst of sends beyond outboxCapacity is handled completely", () => {
  const replies = {
    "a job with a result": (self) => self.run(work("note done")),
    "a send to the same actor": (self, Shop) => self.send(Shop, self.id, message("note done")),
    "a send that another actor returns": (self, Shop) => self.send(Shop, "peer", message("return"))
  }
  for (const [name, reply] of Object.entries(replies)) {
    story(`if each causes ${name}`, function*({ host, keys }) {
      const Shop = puppet("Shop", {
        burst: (self) => range(5).forEach(() => self.send(Shop, "x", message("order"))),
        order: (self) => reply(self, Shop),
        return: (self) => self.send(Shop, "x", message("note done"))
      })
      const a = yield* host("a", [Shop], { outboxCapacity: 5 })
      yield* a.run(together(range(8), (n) => call(Shop, `${n}`, "burst")))
      expect(yield* Effect.delay(a.run(notes(Shop, "x")), 20_000)).toHaveLength(40)
      expect(yield* keys("dead_letters")).toEqual([])
    })
  }
})

story("the due reminders of one actor keep their order, and let those of its neighbours pass", function*({ host }) {
  const fired = []
  const Shop = puppet("Shop", {
    many: (self) => range(1_500).forEach((i) => self.remind(`r${i}`, { after: 1_000 + i }, message(`fire ${i}`))),
    one: (self) => self.remind("own", { after: 3_000 }, message("note own")),
    fire: (_, text) => void fired.push(Number(text))
  })
  const a = yield* host("a", [Shop], { maxRemindersPerSecond: 100 })
  yield* a.run(Effect.andThen(call(Shop, "x", "many"), call(Shop, "y", "one")))
  expect(yield* Effect.delay(a.run(notes(Shop, "y")), 4_000)).toEqual(["own"])
  yield* Effect.sleep(15_000)
  expect(fired).toEqual(range(1_500))
}, { partitions: 1 })
