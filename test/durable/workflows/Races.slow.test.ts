/** The first success wins a race, whatever its branches are made of, and a replay keeps the winner. */
import { Effect } from "effect"
import { Activity, DurableClock, DurableDeferred } from "effect/workflow"
import { expect } from "vitest"
import { together } from "../actors/stage.js"
import { body, finish, poll, race, signal, signalOf, start, stateOf, story, wait } from "./office.js"

/** A sleep that sets a timer in the store, however short it is. */
const timer = (name, duration) => Effect.as(DurableClock.sleep({ name, duration, inMemoryThreshold: 1 }), name)

story("the fastest activity wins, and the others are interrupted for good", function*({ host, log, step }) {
  const quote = (name, millis) =>
    step(name, Effect.onInterrupt(Effect.sleep(millis), () => Effect.sync(() => log.push(`cut ${name}`))))
  const a = yield* host(
    "a",
    body(function*() {
      const winner = yield* Activity.raceAll("quotes", [quote("sea", 900), quote("air", 100), quote("rail", 400)])
      return `${winner} ${yield* wait("end")}`
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.delay(signal("end"), 5_000)))
  expect(yield* a.run(finish())).toBe("air end")
  expect(log.toSorted()).toEqual(["air", "cut rail", "cut sea", "rail", "sea"])
}, { seeds: 2 })

story("a failure ends a race only if no branch is left, and a replay fails too", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*(id) {
      const last = Effect.delay(id === "one fails" ? Effect.void : Effect.fail("no"), 500)
      const outcome = yield* Effect.exit(
        Activity.raceAll("r", [step(`${id} first`, Effect.fail("no")), step(`${id} last`, last)])
      )
      yield* timer("rest", 3_000)
      return yield* outcome
    })
  )
  expect(yield* a.run(together(["one fails", "all fail"], (id) => finish(id)))).toEqual([
    "one fails last",
    "failed: no"
  ])
  expect(log).toHaveLength(4)
})

story("activities that sleep durably race by their deadlines, and keep the winner", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const sleepers = [["late", 9_000], ["soon", 3_000], ["middle", 5_000]]
      const winner = yield* Activity.raceAll("r", sleepers.map(([name, millis]) => step(name, timer(name, millis))))
      return `${winner} ${yield* wait("end")}`
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.delay(signal("end"), 12_000)))
  expect(yield* a.run(finish())).toBe("soon end")
})

/** Each branch is done 4 seconds after the start. The signals `x` and `y` come after 2 and 4 seconds. */
const branches = {
  "a signal": [() => wait("y"), "y"],
  "a signal that is transformed": [() => Effect.map(wait("y"), (text) => text.toUpperCase()), "Y"],
  "a signal that completes another deferred": [() => DurableDeferred.into(wait("y"), signalOf("copy")), "y"],
  "an activity and then a signal": [(step) => Effect.zipWith(step("ask"), wait("y"), (p, q) => p + q), "asky"],
  "two signals in a row": [() => Effect.zipWith(wait("x"), wait("y"), (p, q) => p + q), "xy"],
  "a timer": [() => timer("bell", 4_000), "bell"],
  "a timer in an activity": [(step) => step("outer", timer("bell", 4_000)), "bell"],
  "another race": [() => race("inner", [wait("never"), wait("y")]), "y"]
}
for (const [name, [branch, result]] of Object.entries(branches)) {
  story(`${name} beats a running activity, an endless branch and a missing signal`, function*({ host, log, step }) {
    const rivals = { activity: step("slow", Effect.sleep("1 hour")), endless: Effect.never, signal: wait("missing") }
    const a = yield* host(
      "a",
      body(function*(id) {
        return yield* race("r", [rivals[id], branch(step)])
      })
    )
    const play = (id) =>
      Effect.all([
        start(id),
        ...["x", "y"].map((next) => Effect.delay(signal(next, next, id), 2_000)),
        Effect.timeout(finish(id), 1_000)
      ])
    const results = yield* a.run(together(Object.keys(rivals), play))
    expect(results.map((one) => one.at(-1))).toEqual([result, result, result])
    expect(log.filter((label) => label === "slow")).toHaveLength(1)
  })
}

story("an activity beats a signal, whose late arrival disturbs no later activity", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const winner = yield* race("r", [wait("late"), step("quick", Effect.sleep(2_000))])
      return `${winner} ${yield* step("next", Effect.sleep(3_000))}`
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.delay(signal("late"), 3_000)))
  expect(yield* a.run(finish())).toBe("quick next")
  expect(log).toEqual(["quick", "next"])
})

story("a race of waits is suspended, and the next host enters no branch of a decided one", function*({ host, log }) {
  const branch = (name) => Effect.suspend(() => (log.push(name), wait(name)))
  const layer = body(function*() {
    return `${yield* race("r", [branch("x"), branch("y")])} ${yield* wait("end")}`
  })
  const a = yield* host("a", layer)
  yield* a.run(Effect.andThen(start(), Effect.sleep(3_000)))
  expect(yield* a.run(Effect.all([poll(), stateOf()]))).toMatchObject([{ _tag: "Suspended" }, { job: 0 }])
  yield* a.run(Effect.andThen(signal("y"), Effect.sleep(500)))
  yield* a.kill
  log.length = 0
  const b = yield* host("b", layer)
  expect(yield* b.run(Effect.all([signal("x"), signal("end"), finish()]))).toContain("y end")
  expect(log).toEqual([])
})

story("a branch that sleeps in memory beats a missing signal, and delays no stop", function*({ host, step }) {
  const layer = body(function*(id) {
    const raced = race("r", [wait("missing"), Effect.as(Effect.sleep(5_000), "too late")])
    const winner = yield* id === "body" ? raced : step("outer", raced)
    return `${winner} ${yield* wait("end")}`
  })
  const ids = ["body", "activity"]
  const a = yield* host("a", layer)
  yield* a.run(together(ids, (id) => start(id)))
  yield* Effect.delay(Effect.timeout(a.stop, 1_000), 2_000)
  const b = yield* host("b", layer)
  const rests = { job: 0, waits: ["deferred end"] }
  expect(yield* b.run(Effect.delay(together(ids, (id) => stateOf(id)), 8_000))).toMatchObject([rests, rests])
  const results = together(ids, (id) => Effect.andThen(signal("end", "end", id), finish(id)))
  expect(yield* b.run(results)).toEqual(["too late end", "too late end"])
})

story("the loser of a race runs the activity in its finalizer, once", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const withdraw = step("withdraw", Effect.delay(Effect.sync(() => void log.push("withdrawn")), 100))
      const offer = Effect.onInterrupt(wait("accepted"), () => Effect.ignore(withdraw))
      const winner = yield* race("r", [offer, timer("bell", 500)])
      return `${winner} ${yield* wait("end")}`
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.delay(signal("end"), 4_000)))
  expect(yield* a.run(finish())).toBe("bell end")
  expect(log).toEqual(["withdraw", "withdrawn"])
})
