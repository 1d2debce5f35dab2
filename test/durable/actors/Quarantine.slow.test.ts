import { Effect, Queue } from "effect"
import { DurableActors } from "synod"
import { describe, expect } from "vitest"
import { scaled } from "../../scale.js"
import { call, deadLetters, message, notes, outcomeOf, puppet, range, story, together, work } from "./stage.js"

/** A host that is started again whenever the script `poison` has ended its process. */
const begin = function*({ host, keys }, options = {}) {
  const deaths = yield* Queue.unbounded()
  const counts = { deaths: 0 }
  const Shop = puppet("Shop", {
    poison: () => Effect.andThen(Queue.offer(deaths, counts.deaths++), Effect.never),
    slow: (_, text) => Effect.as(Effect.sleep(300), text),
    long: (_, text) => Effect.as(Effect.sleep(2_000), text),
    repeat: (self, words) => self.remind("r", { every: 2_000 }, message(words)),
    send: (self, words) => self.send(Shop, `${self.id} 2`, message(words)),
    reminder: (self, words) => self.remind("r", { after: 100 }, message(words)),
    job: (self, words) => self.run(work(words))
  })
  const a = yield* host("a", [Shop], { lostAfter: 1_000, ...options })
  yield* Effect.forkChild(Effect.forever(Effect.andThen(Queue.take(deaths), a.restart())))
  const marks = Effect.map(keys("counters"), (all) => all.filter((key) => key.startsWith("~suspect/")))
  return { a, counts, marks, Shop }
}

const quarantined = expect.stringMatching(/quarantined, because its host was lost/)
const targetOf = (kind, id) => kind === "send" ? `${id} 2` : id

for (const kind of ["send", "reminder", "job"]) {
  story(`a ${kind} that ends its process becomes a dead letter, and those beside it pass`, function*(stage) {
    const { Shop, a, counts, marks } = yield* begin(stage)
    const innocents = ["send", "reminder", "job"].flatMap((kind) => range(3).map((n) => [kind, `${kind} ${n}`]))
    yield* a.run(together(innocents, ([kind, id]) => call(Shop, id, `${kind} slow done`)))
    yield* Effect.andThen(outcomeOf(a.run(call(Shop, "bad", `${kind} poison`))), Effect.sleep(30_000))
    expect(yield* a.run(deadLetters)).toMatchObject([{ id: targetOf(kind, "bad"), cause: quarantined }])
    // a loss beside another suspected job does not count
    expect(kind === "job" ? [5, 6] : [5]).toContain(counts.deaths)
    const results = yield* a.run(together(innocents, ([kind, id]) => notes(Shop, targetOf(kind, id))))
    expect(results).toEqual(innocents.map(() => ["done"]))
    expect(yield* marks).toEqual([])
  }, { seeds: scaled(1, 2) })
}

story("an onWake that ends its process no longer runs, and other actors serve", function*(stage) {
  const deaths = yield* Queue.unbounded()
  let count = 0
  const Shop = puppet(
    "Shop",
    {
      wake: ({ id }) =>
        id === "bad" ? Effect.delay(Effect.andThen(Queue.offer(deaths, count++), Effect.never), 50) : "awake"
    },
    { singletons: ["bad"], onWake: () => message("wake") }
  )
  const a = yield* stage.host("a", [Shop], { lostAfter: 1_000 })
  yield* Effect.forkChild(Effect.forever(Effect.andThen(Queue.take(deaths), a.restart())))
  yield* Effect.sleep(20_000)
  expect(yield* Effect.flip(a.run(notes(Shop, "bad")))).toMatchObject({ reason: "Unsupported", detail: quarantined })
  expect(yield* a.run(notes(Shop, "good"))).toEqual(["awake"])
  expect(count).toBe(5)
})

story("a repeated reminder that ends its process does so only at its first time", function*(stage) {
  const { Shop, a, counts } = yield* begin(stage)
  yield* Effect.andThen(a.run(call(Shop, "bad", "repeat poison")), Effect.sleep(30_000))
  expect(counts.deaths).toBe(5)
  expect(yield* a.run(deadLetters)).toMatchObject([{ count: 1, cause: quarantined }])
})

story("a call that ends its host is refused like any poison, and a job beside it passes", function*(stage) {
  const { Shop, a, counts } = yield* begin(stage)
  const b = yield* stage.caller("b", [Shop])
  yield* b.run(call(Shop, "good", "job long done"))
  const refusal = {
    reason: "Unsupported",
    detail: expect.stringMatching(/Ask for Shop "bad" cannot run: it is quarantined/)
  }
  expect(yield* Effect.flip(b.run(call(Shop, "bad", "poison")))).toMatchObject(refusal)
  expect(counts.deaths).toBe(5)
  expect(yield* Effect.delay(a.run(notes(Shop, "good")), 5_000)).toEqual(["done"])
})

story("the log names a suspect before it is quarantined", function*(stage) {
  const { Shop, a } = yield* begin(stage)
  yield* Effect.andThen(outcomeOf(a.run(call(Shop, "bad", "job poison"))), Effect.sleep(10_000))
  const [first] = stage.logged(/Shop "bad"/)
  expect(first).toMatch(/the job Work of Shop "bad" was running when its host was lost/)
})

story("a suspect is still on trial if the host that took it over has handed it on", function*(stage) {
  const { Shop, a } = yield* begin(stage, { handoverTimeout: 1 })
  yield* a.run(together(range(30), (n) => call(Shop, `${n}`, "job hang")))
  yield* Effect.all([a.restart(), Effect.sleep(900), a.restart(), Effect.sleep(1_500), a.stop])
  const before = stage.logged(/begin in groups/).length
  yield* Effect.all([a.restart(), Effect.sleep(500)])
  expect(stage.logged(/begin in groups/).length).toBeGreaterThan(before)
})

for (const [kind, hasLoaded] of [["send", true], ["reminder", true], ["job", true], ["send", false]]) {
  const when = hasLoaded ? "before the message has come" : "before it has loaded it"
  let isHeld = false
  const released = Effect.suspend(() => isHeld ? Effect.delay(released, 50) : Effect.void)
  const wrap = (store) => ({
    ...store,
    // the table of jobs is read only by the load of a partition
    scan: (ranges) =>
      Effect.andThen(!hasLoaded && ranges.at(-1).table === "jobs" ? released : Effect.void, store.scan(ranges))
  })
  story(`a poison ${kind} is quarantined although each takeover hands its partition on ${when}`, function*({ host }) {
    const deaths = yield* Queue.unbounded()
    let count = 0
    const Shop = puppet("Shop", {
      poison: () => Effect.andThen(Queue.offer(deaths, count++), Effect.never),
      send: (self) => self.send(Shop, "x", message("poison")),
      reminder: (self) => self.remind("r", { after: 100 }, message("poison")),
      job: (self) => self.run(work("poison"))
    })
    const a = yield* host("a", [Shop], { lostAfter: 1_000 })
    const takeOverAndHandOn = Effect.gen(function*() {
      isHeld = true
      yield* a.restart()
      const { env, hosting } = yield* a.run(DurableActors.DurableActors)
      env.scheduler.add = () => {} // no message and no job gets a turn at this host
      hosting.offer = hosting.deliver = () => {}
      const phase = () => env.driver.state.owned[0]?.phase
      while (phase() !== (hasLoaded ? "active" : "loading")) yield* Effect.sleep(20)
      yield* a.stop
      isHeld = false
      yield* a.restart()
    })
    yield* Effect.forkChild(Effect.replicateEffect(Effect.andThen(Queue.take(deaths), takeOverAndHandOn), 6))
    yield* Effect.andThen(outcomeOf(a.run(call(Shop, "x", kind))), Effect.sleep(20_000))
    expect(count).toBe(5)
    expect(yield* a.run(deadLetters)).toMatchObject([{ cause: quarantined }])
  }, { partitions: 1, wrap })
}

describe("an innocent message", () => {
  story("does not run alone after one loss and a handover", function*(stage) {
    const { Shop, a } = yield* begin(stage, { handoverTimeout: 1 })
    const ids = range(10).map(String)
    yield* a.run(together(ids, (id) => call(Shop, id, "job long done")))
    yield* Effect.all([a.restart(), Effect.sleep(1_800), a.stop, a.restart(), Effect.sleep(2_500)])
    expect(yield* a.run(together(ids, (id) => notes(Shop, id)))).toEqual(ids.map(() => ["done"]))
    expect(stage.logged(/runs alone|begin in groups/)).toEqual([])
  })

  story("does not wait for the long jobs that are suspects like it", function*(stage) {
    const { Shop, a } = yield* begin(stage)
    yield* a.run(together(range(30), (n) => call(Shop, `${n}`, "job hang")))
    yield* a.run(call(Shop, "x", "send long done"))
    yield* Effect.all([a.restart(), Effect.sleep(900), a.restart(), Effect.sleep(1_500)])
    expect(stage.logged(/runs alone|begin in groups/)).not.toEqual([])
    expect(yield* a.run(call(Shop, "x 2", "note served", { timeout: 3_000 }))).toBe("served")
  })

  story("gets no mark after a handover", function*(stage) {
    const { Shop, a, marks } = yield* begin(stage)
    yield* a.run(together(["send", "reminder", "job"], (kind) => call(Shop, kind, `${kind} hang`)))
    yield* Effect.all([a.stop, a.restart(), Effect.sleep(2_000)])
    expect(yield* marks).toEqual([])
    yield* Effect.all([a.restart(), Effect.sleep(3_000)])
    expect(yield* marks).toHaveLength(3)
  })

  story("that is a suspect outlives many handovers", function*(stage) {
    const { Shop, a } = yield* begin(stage)
    yield* a.run(call(Shop, "x", "job hang"))
    yield* Effect.all([a.restart(), Effect.sleep(2_000)])
    yield* Effect.replicateEffect(Effect.all([a.stop, a.restart(), Effect.sleep(300)]), 6)
    expect(yield* a.run(deadLetters)).toEqual([])
  })

  for (const kind of ["send", "reminder", "job"]) {
    story(
      `that is a suspected ${kind} outlives epochs that end at a living host, as in a full store`,
      function*(stage) {
        const { Shop, a } = yield* begin(stage)
        yield* a.run(call(Shop, "x", `${kind} long done`))
        yield* Effect.all([a.restart(), Effect.sleep(2_000)])
        for (const _ of range(5)) {
          const { env } = yield* a.run(DurableActors.DurableActors)
          yield* a.run(Effect.sync(() => env.driver.abort(0)))
          while (env.driver.state.owned[0]?.phase !== "active") yield* Effect.sleep(10)
          yield* Effect.sleep(70)
        }
        expect(yield* Effect.delay(a.run(deadLetters), 5_000)).toEqual([])
        expect(yield* a.run(notes(Shop, targetOf(kind, "x")))).toEqual(["done"])
      },
      { partitions: 1 }
    )
  }

  story("does not become a suspect through epochs that end at a living host", function*(stage) {
    const { Shop, a } = yield* begin(stage)
    // for a while after a real loss, each new epoch marks its jobs
    yield* Effect.all([a.restart(), Effect.sleep(2_000)])
    yield* a.run(call(Shop, "x", "job hang"))
    const { env } = yield* a.run(DurableActors.DurableActors)
    for (const _ of range(3)) {
      yield* a.run(Effect.sync(() => env.driver.abort(0)))
      while (env.driver.state.owned[0]?.phase !== "active") yield* Effect.sleep(10)
      yield* Effect.sleep(70)
    }
    expect(stage.logged(/when its host was lost/)).toEqual([])
  }, { partitions: 1 })

  story("that runs for long outlives the deaths that another one causes", function*(stage) {
    const { Shop, a } = yield* begin(stage)
    yield* a.run(call(Shop, "long", "job hang"))
    yield* Effect.andThen(outcomeOf(a.run(call(Shop, "bad", "job poison"))), Effect.sleep(120_000))
    expect(yield* a.run(deadLetters)).toMatchObject([{ id: "bad" }])
  })
})
