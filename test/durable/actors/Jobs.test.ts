import { Clock, Effect, Schedule } from "effect"
import { describe, expect } from "vitest"
import { tapErrors } from "./schedules.js"
import {
  call,
  deadLetters,
  mail,
  message,
  metric,
  notes,
  outcomeOf,
  puppet,
  range,
  story,
  together,
  work
} from "./stage.js"

const shop = (scripts, options = {}) =>
  puppet(
    "Shop",
    { run: (self, words) => self.run(work(words)), mail: (self, words) => self.run(mail(words)), ...scripts },
    { jobOptions: { Work: options } }
  )

/** A job that fails, and the seconds at which it has begun. */
const failing = () => {
  const seconds = []
  const fail = () =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => (seconds.push(Math.floor(now / 1_000)), Effect.fail("no luck")))
  return { fail, seconds }
}

describe("a class of jobs", () => {
  story("keeps to its concurrency, which does not bind another class", function*({ host }) {
    const [running, most] = [{ work: 0, mail: 0 }, { work: 0, mail: 0 }]
    const take = (_, kind) => {
      most[kind] = Math.max(most[kind], ++running[kind])
      return Effect.map(Effect.sleep(500), () => (running[kind]--, kind))
    }
    const Shop = shop({ take }, { concurrency: 2 })
    const a = yield* host("a", [Shop])
    yield* a.run(
      together(range(6), () => Effect.all([call(Shop, "x", "run take work"), call(Shop, "x", "mail take mail")]))
    )
    expect(yield* Effect.delay(a.run(notes(Shop, "x")), 2_000)).toHaveLength(12)
    expect(most).toEqual({ work: 2, mail: 6 })
  })

  story("interrupts an attempt at its timeout, and tries again with the same key", function*({ host, logged }) {
    const keys = []
    const Shop = shop({ once: ({ key }) => keys.push(key) === 1 ? Effect.never : "done" }, { timeout: 1_000 })
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "run once"))
    expect(yield* Effect.delay(a.run(notes(Shop, "x")), 2_000)).toEqual(["done"])
    expect(keys).toEqual([keys[0], keys[0]])
    expect(logged(/attempt 1 of the job Work of Shop "x" has failed: .*1000 ms \(timeout\)/)).toHaveLength(1)
  })

  story("follows its Schedule, and then becomes a dead letter", function*({ host }) {
    const { fail, seconds } = failing()
    const Shop = shop({ fail }, { retry: Schedule.max([Schedule.exponential(1_000), Schedule.recurs(3)]) })
    const a = yield* host("a", [Shop])
    yield* Effect.andThen(a.run(call(Shop, "x", "run fail")), Effect.sleep(20_000))
    expect(seconds).toEqual([0, 1, 3, 7])
    expect(yield* a.run(deadLetters)).toMatchObject([{ tag: "Work", cause: "no luck" }])
  })

  story("gives the error to its Schedule", function*({ host }) {
    const errors = []
    const retry = tapErrors(Schedule.recurs(1), (error) => Effect.sync(() => errors.push(error)))
    const Shop = shop(failing(), { retry })
    yield* Effect.andThen((yield* host("a", [Shop])).run(call(Shop, "x", "run fail")), Effect.sleep(1_000))
    expect(errors).toEqual(["no luck", "no luck"])
  })

  story("with onGiveUp tells its actor once, and leaves no row", function*({ host, keys }) {
    const onGiveUp = ({ text }, cause) => message(`note ${text}: ${cause}`)
    const Shop = shop(failing(), { onGiveUp })
    const a = yield* host("a", [Shop], { maxJobAttempts: 3 })
    yield* a.run(call(Shop, "x", "run fail order"))
    expect(yield* Effect.delay(a.run(notes(Shop, "x")), 3_000)).toEqual(["order: no luck"])
    expect([yield* keys("jobs"), yield* keys("dead_letters")]).toEqual([[], []])
    expect((yield* keys("counters")).filter((key) => key.startsWith("~job/"))).toEqual([])
  })

  story("whose Schedule throws logs that, and gives the job up", function*({ host, logged }) {
    const Shop = shop(failing(), { retry: tapErrors(Schedule.forever, () => JSON.parse("{")) })
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "run fail"))
    expect(yield* Effect.delay(a.run(deadLetters), 100)).toMatchObject([{ cause: "no luck" }])
    expect(logged(/`retry` of Work has crashed/)).toHaveLength(1)
  }, { crashes: true })

  story("counts its failures and the jobs that it gives up", function*({ host }) {
    const Shop = shop(failing(), { onGiveUp: () => message("pass") })
    const a = yield* host("failing", [Shop], { maxJobAttempts: 3 })
    const counts = Effect.forEach(["job_failures_total", "jobs_given_up_total"], (name) => metric("failing", name))
    const [failures, givenUp] = yield* Effect.delay(a.run(counts), 1_000)
    yield* a.run(call(Shop, "x", "run fail"))
    expect(yield* Effect.delay(a.run(counts), 2_000)).toEqual([failures + 3, givenUp + 1])
  })

  story(
    "gives up an attempt that ignores its timeout, names it, and keeps its place until it ends",
    function*({ host, logged }) {
      const options = {
        concurrency: 1,
        timeout: 1_000,
        retry: Schedule.recurs(0),
        onGiveUp: () => message("note given up")
      }
      const Shop = shop({ stuck: () => Effect.uninterruptible(Effect.sleep(20_000)) }, options)
      const a = yield* host("a", [Shop], { warnAfter: 5_000 })
      yield* a.run(Effect.all([call(Shop, "x", "run stuck"), call(Shop, "y", "run note done")]))
      yield* Effect.sleep(10_000)
      expect(yield* a.run(Effect.all([notes(Shop, "x"), notes(Shop, "y")]))).toEqual([["given up"], []])
      expect(logged(/the job Work of Shop "x".*has not ended/)).not.toEqual([])
      expect(yield* Effect.delay(a.run(notes(Shop, "y")), 11_000)).toEqual(["done"])
      yield* Effect.andThen(a.run(call(Shop, "x", "run stuck")), Effect.sleep(3_000))
      yield* Effect.timeout(a.stop, 10_000)
    }
  )

  story("whose onGiveUp throws becomes a dead letter", function*({ host }) {
    const Shop = shop(failing(), { onGiveUp: () => JSON.parse("{") })
    const a = yield* host("a", [Shop], { maxJobAttempts: 1 })
    yield* a.run(call(Shop, "x", "run fail"))
    expect(yield* Effect.delay(a.run(deadLetters), 100)).toMatchObject([{ tag: "Work", cause: "no luck" }])
  }, { crashes: true })
})

describe("the failures of a job count across owners", () => {
  const limits = {
    maxJobAttempts: [{}, { maxJobAttempts: 6 }],
    "a Schedule": [{ retry: Schedule.max([Schedule.spaced(1_000), Schedule.recurs(5)]) }, {}]
  }
  for (const [name, [ofClass, ofLayer]] of Object.entries(limits)) {
    story(`for ${name}`, function*({ host }) {
      const { fail, seconds } = failing()
      const Shop = shop({ fail }, ofClass)
      const a = yield* host("a", [Shop], ofLayer)
      yield* a.run(call(Shop, "x", "run fail"))
      yield* Effect.andThen(Effect.delay(a.stop, 1_200), a.restart())
      yield* Effect.andThen(Effect.delay(a.kill, 500), a.restart())
      expect(yield* Effect.delay(a.run(deadLetters), 15_000)).toHaveLength(1)
      expect(seconds).toHaveLength(6)
    })
  }
})

story("the next owner waits for the rest of a job's delay, and continues its Schedule", function*({ host }) {
  const { fail, seconds } = failing()
  const Shop = shop({ fail }, { retry: Schedule.max([Schedule.exponential(5_000), Schedule.recurs(2)]) })
  const a = yield* host("a", [Shop])
  yield* a.run(call(Shop, "x", "run fail"))
  yield* Effect.replicateEffect(Effect.andThen(Effect.delay(a.stop, 2_200), a.restart()), 8)
  expect(seconds).toEqual([0, 5, 15])
})

describe("a job spends no attempt", () => {
  const jobOptions = { Work: { retry: Schedule.recurs(2) } }
  const scripts = { run: (self) => self.run(work("take")), take: () => Effect.as(Effect.sleep(1_000), "done") }
  const First = puppet("Shop", scripts, { jobOptions })
  const Second = puppet("Shop", scripts, {
    jobOptions,
    version: 2,
    migration: { from: First, state: (notes) => notes, message: (one) => one }
  })
  for (const [name, Other] of Object.entries({ "of an earlier version": First, "without its type": puppet("Other") })) {
    story(`at a host ${name}`, function*({ host, keys }) {
      yield* (yield* host("first", [...new Set([First, Other])])).stop
      const a = yield* host("a", [Second], { handoverTimeout: 1 })
      yield* Effect.andThen(a.run(call(Second, "x", "run")), a.stop)
      const b = yield* host("b", [Other], { maxJobAttempts: 2 })
      yield* Effect.delay(b.stop, 6_000)
      expect(yield* keys("dead_letters")).toEqual([])
      yield* a.restart()
      expect(yield* Effect.delay(a.run(notes(Second, "x")), 2_000)).toEqual(["done"])
    })
  }
})

describe("a job with a name", () => {
  const begin = function*(host, options?) {
    const events = []
    const Shop = shop({
      take: (_, text) =>
        Effect.as(Effect.sleep(2_000), text).pipe(
          Effect.onInterrupt(() => Effect.sync(() => events.push(`stop ${text}`)))
        ),
      start: (self, text) => self.run(work(`take ${text}`), { name: "a/b" }),
      cancel: (self) => self.cancelJob("a/b"),
      both: (self) => (self.run(work("take never"), { name: "a/b" }), self.cancelJob("a/b")),
      regret: (self) => (self.cancelJob("a/b"), Effect.fail("regret"))
    }, options)
    const a = yield* host("a", [Shop], { handoverTimeout: 1 })
    const perform = (words, id = "x") => Effect.andThen(a.run(outcomeOf(call(Shop, id, words))), Effect.sleep(100))
    return { a, events, perform, results: Effect.delay(a.run(notes(Shop, "x")), 5_000) }
  }

  story("is interrupted by cancelJob, and leaves no row", function*({ host, keys }) {
    const { events, perform, results } = yield* begin(host)
    yield* Effect.forEach(["start first", "cancel", "both"], (words) => perform(words))
    expect([events, yield* keys("jobs"), yield* results]).toEqual([["stop first"], [], []])
  })

  story("replaces one of the same name and actor", function*({ host }) {
    const { events, perform, results } = yield* begin(host)
    yield* Effect.all([perform("start first"), perform("start second"), perform("start other", "y")])
    expect([yield* results, events]).toEqual([["second"], ["stop first"]])
  })

  story("is not cancelled by a step that fails", function*({ host }) {
    const { perform, results } = yield* begin(host)
    yield* Effect.all([perform("start first"), perform("regret")])
    expect(yield* results).toEqual(["first"])
  })

  story("can be cancelled while it waits for a place", function*({ host }) {
    const { events, perform, results } = yield* begin(host, { concurrency: 1 })
    yield* Effect.forEach(["run take first", "start second", "run take third", "cancel"], (words) => perform(words))
    expect([yield* results, events]).toEqual([["first", "third"], []])
  })

  story("can be cancelled at the next owner", function*({ host, keys }) {
    const { a, perform, results } = yield* begin(host)
    yield* Effect.all([perform("start first"), a.stop, a.restart(), perform("cancel")])
    expect([yield* results, yield* keys("jobs")]).toEqual([[], []])
  })
})
