import { Effect, Fiber, Schedule } from "effect"
import { DurableActor, DurableActors, Supervision } from "synod"
import { actorKey, partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { describe, expect } from "vitest"
import { scaled } from "../../scale.js"
import { call, deadLetters, message, notes, post, puppet, range, story, together, work } from "./stage.js"

const options = { handoverTimeout: 25_000 }
const partition = (id) => partitionOf(actorKey("Shop", id), 4)
const ids = range(40).map(String)
/** Actors in the partition of "x", and one in another. */
const neighbours = ids.filter((id) => partition(id) === partition("x"))
const stranger = ids.find((id) => partition(id) !== partition("x"))

/** Starts two hosts. `old` owns the actor "x". `scriptsAt` gets the name of a host. */
const pair = function*({ host, store }, scriptsAt, { declared = {}, settings = options } = {}) {
  const typeAt = (name) =>
    puppet("Shop", {
      run: (self, words) => self.run(work(words), { name: "job" }),
      cancel: (self) => self.cancelJob("job"),
      where: () => name,
      ...scriptsAt(name)
    }, declared)
  const nodes = { a: yield* host("a", [typeAt("a")], settings), b: yield* host("b", [typeAt("b")], settings) }
  yield* Effect.sleep(2_000)
  const { owner } = (yield* store.coordinate([], [])).partitions[partition("x")]
  const [old, next] = owner.endsWith(":a") ? [nodes.a, nodes.b] : [nodes.b, nodes.a]
  return { next, old, Shop: typeAt(""), typeAt }
}

/** Asks the neighbours of "x" with a short deadline, once a second. Returns the names of the hosts that have answered. */
const probe = (node, Shop, seconds) =>
  Effect.map(
    Effect.replicateEffect(
      Effect.delay(node.run(together(neighbours, (id) => call(Shop, id, "where", { timeout: 1_500 }))), 1_000),
      seconds
    ),
    (answers) => [...new Set(answers.flat())]
  )

describe("a running attempt of a job", () => {
  /** The script `take` lasts for some seconds. `events` has its starts and interruptions. */
  const taking = (events, then = (_name) => Effect.succeed("done")) => (name) => ({
    take: (_, seconds) =>
      Effect.suspend(() => (events.push(`start ${name}`), Effect.sleep(1_000 * Number(seconds)))).pipe(
        Effect.onInterrupt(() => Effect.sync(() => events.push(`stop ${name}`))),
        Effect.andThen(Effect.suspend(() => then(name)))
      )
  })

  story("lets its partition move, and has its result handled once", function*(stage) {
    const events = []
    const { next, old, Shop } = yield* pair(stage, taking(events))
    yield* next.run(call(Shop, "x", "run take 18"))
    const stop = yield* Effect.forkChild(Effect.delay(old.stop, 100))
    expect(yield* probe(next, Shop, 3)).toEqual([next.name])
    expect(yield* Effect.tap(Fiber.join(stop), Effect.sleep(100))).toMatchObject({ fibers: [], timers: [] })
    expect([yield* next.run(notes(Shop, "x")), events]).toEqual([["done"], [`start ${old.name}`]])
    expect([...yield* stage.keys("jobs"), ...(yield* stage.keys("counters")).filter((key) => key.startsWith("~job"))])
      .toEqual([])
  })

  for (const isAlone of [false, true]) {
    story(`calls its own and other actors during a stop${isAlone ? " of the last host" : ""}`, function*(stage) {
      let runs = 0
      const words = range(20).map(String)
      const report = (word) => together(["x", stranger], (id) => post(Shop, id, `note ${word}`, { once: word }))
      const stream = () => (runs++, Effect.as(Effect.forEach(words, (word) => Effect.delay(report(word), 100)), "done"))
      const { next, old, Shop } = yield* pair(stage, () => ({ stream }))
      if (isAlone) yield* Effect.andThen(next.stop, Effect.sleep(1_000))
      yield* Effect.all([old.run(call(Shop, "x", "run stream")), Effect.timeout(Effect.delay(old.stop, 500), 5_000)])
      if (isAlone) yield* next.restart()
      const found = yield* Effect.delay(next.run(together(["x", stranger], (id) => notes(Shop, id))), 500)
      expect([runs, found]).toEqual([1, [[...words, "done"], words]])
    })
  }

  story("calls only after the earlier sends of its actor, also from the former owner", function*(stage) {
    const { next, old, Shop } = yield* pair(stage, () => ({
      start: (self) => (self.send(Shop, stranger, message("note sent")), self.run(work("late"))),
      late: () => Effect.asVoid(Effect.delay(post(Shop, stranger, "note called", { once: "note" }), 2_000))
    }))
    const operator = (action) => Effect.flatMap(DurableActor.ref(Shop, stranger), action)
    yield* next.run(Effect.andThen(operator(DurableActors.pause), call(Shop, "x", "start")))
    yield* Effect.all([Effect.delay(old.stop, 100), Effect.delay(next.run(operator(DurableActors.resume)), 4_000)], {
      concurrency: 2
    })
    expect(yield* next.run(notes(Shop, stranger))).toEqual(["sent", "called"])
  })

  story("is interrupted when the next owner cancels its job", function*(stage) {
    const events = []
    const { next, old, Shop } = yield* pair(stage, taking(events))
    yield* next.run(call(Shop, "x", "run take 18"))
    const cancel = Effect.delay(next.run(call(Shop, "x", "cancel")), 2_000)
    yield* Effect.timeout(Effect.all([Effect.delay(old.stop, 100), cancel], { concurrency: 2 }), 4_000)
    expect([yield* next.run(notes(Shop, "x")), events]).toEqual([[], [`start ${old.name}`, `stop ${old.name}`]])
  })

  story("counts as failed at the next owner, which follows the Schedule", function*(stage) {
    const events = []
    const retry = Schedule.max([Schedule.spaced(1_000), Schedule.recurs(2)])
    const { next, old, Shop } = yield* pair(stage, taking(events, (name) => Effect.fail(`broken at ${name}`)), {
      declared: { jobOptions: { Work: { retry } } }
    })
    // the second attempt runs when the host stops
    yield* Effect.andThen(next.run(call(Shop, "x", "run take 3")), Effect.delay(old.stop, 4_500))
    expect(yield* Effect.delay(next.run(deadLetters), 5_000)).toMatchObject([{ cause: `broken at ${next.name}` }])
    expect(events).toEqual([old, old, next].map(({ name }) => `start ${name}`))
  })

  story("ends at handoverTimeout, and the next one then begins without a failure", function*(stage) {
    const events = []
    const settings = { handoverTimeout: 2_000, maxJobAttempts: 1 }
    const { next, old, Shop } = yield* pair(stage, taking(events), { settings })
    yield* Effect.all([next.run(call(Shop, "x", "run take 5")), Effect.delay(old.stop, 100), Effect.sleep(100)])
    expect(events).toEqual([`start ${old.name}`, `stop ${old.name}`, `start ${next.name}`])
    expect(yield* Effect.delay(next.run(notes(Shop, "x")), 6_000)).toEqual(["done"])
  })

  story("is replaced when its host dies after the handover", function*(stage) {
    const events = []
    const { next, old, Shop } = yield* pair(stage, taking(events))
    yield* next.run(call(Shop, "x", "run take 5"))
    yield* Effect.andThen(Effect.forkChild(Effect.delay(old.stop, 100)), Effect.delay(old.kill, 2_000))
    expect(yield* Effect.delay(next.run(notes(Shop, "x")), 9_000)).toEqual(["done"])
    expect(events.filter((event) => event.startsWith("start"))).toEqual([`start ${old.name}`, `start ${next.name}`])
  })

  story("continues while its partition moves on", function*(stage) {
    const events = []
    const { next, old, Shop, typeAt } = yield* pair(stage, taking(events))
    yield* next.run(call(Shop, "x", "run take 12"))
    const stop = yield* Effect.forkChild(Effect.delay(old.stop, 100))
    const third = yield* Effect.delay(stage.host("c", [typeAt("c")], options), 2_000)
    yield* Effect.all([Effect.delay(next.stop, 2_000), Fiber.join(stop), Effect.sleep(100)])
    expect([yield* third.run(notes(Shop, "x")), events]).toEqual([["done"], [`start ${old.name}`]])
  })

  story("keeps its result when all hosts stop at once", function*(stage) {
    const events = []
    const { next, old, Shop } = yield* pair(stage, taking(events))
    yield* next.run(call(Shop, "x", "run take 3"))
    yield* Effect.all([Effect.delay(old.stop, 100), Effect.delay(next.stop, 250)], { concurrency: 2 })
    yield* next.restart()
    expect([yield* Effect.delay(next.run(notes(Shop, "x")), 500), events]).toEqual([["done"], [`start ${old.name}`]])
  })

  story("is the last that a lone host starts when it stops", function*({ host }) {
    const events = []
    const scripts = { ...taking(events)("a"), run: (self) => void range(3).forEach(() => self.run(work("take 1"))) }
    const Shop = puppet("Shop", scripts, { jobOptions: { Work: { concurrency: 1 } } })
    const a = yield* host("a", [Shop], options)
    yield* Effect.andThen(a.run(call(Shop, "x", "run")), Effect.delay(a.stop, 100))
    expect(events).toEqual(["start a"])
  })
})

describe("a running handler", () => {
  story("does not silence the other actors, can call them, and commits at its host", function*(stage) {
    const { next, old, Shop } = yield* pair(stage, (name) => ({
      slow: () =>
        Effect.as(Effect.delay(together([neighbours[0], stranger], (id) => call(Shop, id, "pass")), 6_000), name)
    }))
    const slow = yield* Effect.forkChild(next.run(call(Shop, "x", "slow")))
    const stop = yield* Effect.forkChild(Effect.timeout(Effect.delay(old.stop, 100), 8_000))
    expect(yield* probe(next, Shop, 4)).toEqual([old.name])
    expect(yield* Effect.tap(Fiber.join(slow), Fiber.join(stop))).toBe(old.name)
  })

  story("is served through a closed gate", function*(stage) {
    const { next, old, Shop } = yield* pair(stage, (name) => ({
      relay: () => Effect.as(Effect.delay(call(Shop, neighbours[0], "pass", { timeout: 100 }), 150), name)
    }))
    const both = Effect.all([next.run(call(Shop, "x", "relay")), Effect.delay(old.stop, 100)], { concurrency: 2 })
    expect((yield* both)[0]).toBe(old.name)
  })

  story("of the last host can call an actor in another partition", function*({ host }) {
    const Shop = puppet("Shop", {
      send: (self) => self.send(Shop, "x", message("slow")),
      slow: () => Effect.delay(call(Shop, stranger, `note ${++runs}`, { once: "note" }), 2_000)
    })
    let runs = 0
    const a = yield* host("a", [Shop], options)
    yield* Effect.all([a.run(call(Shop, "x", "send")), Effect.timeout(Effect.delay(a.stop, 100), 4_000), a.restart()])
    expect([runs, yield* a.run(notes(Shop, "x"))]).toEqual([1, ["1"]])
  })

  for (const millis of [50, 1_000]) {
    story(`is not interrupted, although steps of ${millis} ms overlap without end`, function*(stage) {
      let [begun, ended] = [0, 0]
      const slow = () => (begun++, Effect.map(Effect.sleep(millis), () => void ended++))
      const { next, old, Shop } = yield* pair(stage, () => ({ slow }))
      let isOver = false
      const again = (id) => Effect.flatMap(call(Shop, id, "slow"), () => isOver ? Effect.void : again(id))
      const load = yield* Effect.forkChild(
        next.run(together(range(3), (i) => Effect.delay(again(neighbours[i]), i * millis / 3)))
      )
      yield* Effect.timeout(Effect.delay(old.stop, 1_100), 6_000)
      isOver = true
      yield* Fiber.join(load)
      expect(ended).toBe(begun)
    })
  }

  story("is not interrupted, although ever new actors begin slow steps", function*(stage) {
    let [begun, ended] = [0, 0]
    const slow = () => (begun++, Effect.map(Effect.sleep(1_000), () => void ended++))
    const { next, old, Shop } = yield* pair(stage, () => ({ slow }))
    const many = range(160).map(String).filter((id) => partition(id) === partition("x")).slice(0, 30)
    const load = yield* Effect.forkChild(
      next.run(together(many, (id, i) => Effect.delay(call(Shop, id, "slow"), 300 * i)))
    )
    yield* Effect.timeout(Effect.delay(old.stop, 1_100), 6_000)
    yield* Fiber.join(load)
    expect(ended).toBe(begun)
  })

  story("that begins during the handover does not hold back the quick steps of its class", function*(stage) {
    const { next, old, Shop } = yield* pair(stage, () => ({ slow: (_, millis) => Effect.sleep(Number(millis)) }))
    yield* Effect.forkChild(next.run(call(Shop, "x", "slow 1000")))
    const slow = yield* Effect.forkChild(Effect.delay(next.run(call(Shop, neighbours[0], "slow 8000")), 700))
    const stop = yield* Effect.forkChild(Effect.delay(old.stop, 100))
    const where = Effect.delay(next.run(call(Shop, neighbours[1], "where", { timeout: 1_500 })), 1_500)
    expect(yield* Effect.replicateEffect(where, 3)).toEqual([old.name, old.name, old.name])
    yield* Effect.all([Fiber.join(stop), Fiber.join(slow)])
  })
})

describe("a slow finalizer", () => {
  const holding = (events) => (name) => ({
    hold: ({ id }, millis) =>
      Effect.addFinalizer(() => Effect.map(Effect.sleep(Number(millis)), () => events.push(`${id} released`))),
    use: ({ id }) => void events.push(`${id} used at ${name}`)
  })

  story("delays only its own actor, which continues after it at the next owner", function*(stage) {
    const events = []
    const { next, old, Shop } = yield* pair(stage, holding(events))
    yield* next.run(Effect.all([call(Shop, "x", "hold 6000"), call(Shop, neighbours[0], "hold 10")]))
    const stop = yield* Effect.forkChild(Effect.timeout(old.stop, 8_000))
    const use = yield* Effect.forkChild(Effect.delay(next.run(call(Shop, "x", "use")), 500))
    expect(yield* probe(next, Shop, 4)).toEqual([old.name])
    yield* Effect.all([Fiber.join(stop), Fiber.join(use)])
    expect(events).toEqual([`${neighbours[0]} released`, "x released", `x used at ${next.name}`])
  })

  story("of another actor lets no reminder pass one that waits for its next attempt", function*(stage) {
    let attempts = 0
    const supervision = Supervision.restart({ intensity: 4, backoff: Schedule.spaced(3_000) })
    const { next, old, Shop } = yield* pair(stage, (name) => ({
      ...holding([])(name),
      set: (
        self
      ) => (self.remind("1", { after: 10 }, message("first")), self.remind("2", { after: 20 }, message("note second"))),
      first: () => attempts++ === 0 ? Effect.die("down") : "first",
      relay: () => Effect.asVoid(call(Shop, neighbours[0], "pass"))
    }), { declared: { supervision } })
    yield* next.run(Effect.all([call(Shop, "x", "hold 6000"), call(Shop, neighbours[0], "set"), Effect.sleep(500)]))
    yield* Effect.all([old.stop, Effect.delay(next.run(call(Shop, stranger, "relay")), 1_500)], { concurrency: 2 })
    expect(yield* Effect.delay(next.run(notes(Shop, neighbours[0])), 5_000)).toEqual(["first", "second"])
  }, { crashes: true })

  story("of another actor loses no message of one that is stopped with it", function*(stage) {
    const { next, old, Shop } = yield* pair(stage, (name) => ({
      ...holding([])(name),
      brief: () => Effect.as(Effect.andThen(Effect.addFinalizer(() => Effect.void), Effect.sleep(100)), name)
    }))
    yield* next.run(call(Shop, "x", "hold 6000"))
    const calls = next.run(together(range(3), () => call(Shop, neighbours[0], "brief", { timeout: 3_000 })))
    yield* Effect.all([calls, Effect.delay(old.stop, 50)], { concurrency: 2 })
    expect(yield* next.run(notes(Shop, neighbours[0]))).toEqual([old.name, old.name, old.name])
  })
})

for (const swaps of [false, true]) {
  story(
    `through kills, cuts and handovers each job ends, and its calls take effect once${
      swaps ? ", also if it swaps them" : ""
    }`,
    function*(stage) {
      const attempts = new Map()
      const Shop = puppet("Shop", {
        run: (self, name) => self.run(work(`job ${name}`)),
        job: ({ id }, name) =>
          Effect.gen(function*() {
            const attempt = attempts.set(name, (attempts.get(name) ?? 0) + 1).get(name)
            for (const step of (swaps ? attempt : Number(name)) % 2 === 0 ? [1, 2] : [2, 1]) {
              yield* Effect.delay(
                post(Shop, id, `note ${name} step ${step}`, { once: `step ${step}` }),
                700 * (1 + Number(name) % 3)
              )
            }
            return attempt === 1 && Number(name) % 4 === 0 ? yield* Effect.fail("broken") : `${name} done`
          })
      })
      const nodes = yield* Effect.forEach(
        ["a", "b", "c"],
        (name) => stage.host(name, [Shop], { handoverTimeout: 3_000 })
      )
      const client = yield* stage.caller("client", [Shop])
      const names = range(24).map(String)
      const start = (name) => Effect.eventually(call(Shop, `${Number(name) % 8}`, `run ${name}`, { key: name }))
      yield* Effect.all([
        client.run(together(names, (name) => Effect.delay(start(name), 700 * Number(name)))),
        stage.cluster.nemesis({ duration: 18_000, interval: 1_500, nodes, faults: ["stop", "kill", "partition"] })
      ], { concurrency: 2 })
      const expected = names.flatMap((name) => [`${name} done`, `${name} step 1`, `${name} step 2`]).sort()
      const found = client.run(Effect.map(together(range(8), (id) => notes(Shop, `${id}`)), (all) => all.flat().sort()))
      const isOver = Effect.map(
        Effect.all([stage.keys("jobs"), stage.keys("outbox")]),
        (all) => all.flat().length === 0
      )
      for (let seconds = 0; seconds < 60 && !(yield* isOver); seconds++) yield* Effect.sleep(1_000)
      expect([yield* found, yield* stage.keys("jobs"), yield* client.run(deadLetters)]).toEqual([expected, [], []])
      expect((yield* stage.keys("counters")).filter((key) => /^~(job|failures)\//.test(key))).toEqual([])
    },
    { seeds: scaled(2) }
  )
}
