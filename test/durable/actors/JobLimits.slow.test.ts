import { Effect, Exit, Option, Schedule, Schema, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { describe, expect } from "vitest"
import { tell } from "./bank.js"
import { operatorAt } from "./operations/operator.js"
import { whileError, withBudget } from "./schedules.js"
import { call, deadLetters, mail, notes, puppet, range, story, work } from "./stage.js"

describe("the next owner of a job with a Schedule", () => {
  const spaced = Schedule.spaced(5_000)
  /** Allows two errors for which `counts` holds, and any number of others. */
  const budget = (counts) => withBudget(spaced, 2, counts)
  const tagged = (letters) => [...letters].map((_tag) => ({ _tag }))
  const numbered = range(9).map((i) => new Error(`request ${i} has failed`))
  const four = Schedule.max([Schedule.recurs(3), spaced])
  const picky = whileError(four, ({ _tag }) => _tag === "N")
  const ofNet = budget(({ _tag }) => _tag === "N")
  // each has the Schedule, the errors, the attempts after which the owner changes, and all attempts
  const cases = {
    "does not take many earlier errors for the latest": [ofNet, tagged("LLLLN"), [4], 6],
    "does not take a few earlier errors for the latest": [ofNet, tagged("LLNN"), [2], 5],
    "counts no error that it does not know": [budget(({ _tag }) => _tag !== "L"), tagged("LLNN"), [2, 3], 5],
    "counts the earlier errors that were like the latest": [ofNet, tagged("LLNNNNN"), [3, 4], 5],
    "counts all errors if they were alike": [picky, tagged("NNNNNNNNN"), [1, 2, 3], 4],
    "knows the earlier errors that were strings": [budget((error) => error !== "L"), [..."LLNN"], [2], 5],
    "counts strings that differ": [budget((error) => error !== "L"), [..."ALBLCD"], [2, 4], 4],
    "counts all errors if the Schedule ignores them": [four, numbered, [1, 2, 3], 4]
  }
  for (const [name, [retry, errors, moves, expected]] of Object.entries(cases)) {
    story(name, function*({ host }) {
      let runs = 0
      const Shop = puppet(
        "Shop",
        {
          run: (self) => self.run(work("job")),
          job: () => ++runs > errors.length ? "done" : Effect.fail(errors[runs - 1])
        },
        { jobOptions: { Work: { retry } } }
      )
      const a = yield* host("a", [Shop])
      yield* a.run(call(Shop, "x", "run"))
      for (const count of moves) {
        for (const _ of range(10)) if (runs < count) yield* Effect.sleep(1_000)
        yield* Effect.all([Effect.delay(a.stop, 100), a.restart()])
      }
      yield* Effect.sleep(30_000)
      const letters = yield* a.run(deadLetters)
      expect([runs, letters.length]).toEqual([expected, expected > errors.length ? 0 : 1])
    })
  }
})

describe("an attempt that ignores its interruption", () => {
  const cases = [
    ["was cancelled", { concurrency: 1 }, {}],
    ["was cancelled", { concurrency: 1, timeout: 5_000 }, {}],
    ["has timed out", { concurrency: 1, timeout: 5_000, retry: Schedule.recurs(0) }, {}],
    ["was cancelled", {}, { maxRunningJobs: 1 }]
  ]
  for (const [reason, Work, options] of cases) {
    const limits = Object.keys({ ...Work, ...options })
    story(`and ${reason} is listed with the job behind it, under ${limits}`, function*({ host, logged }) {
      const Shop = puppet(
        "Shop",
        {
          run: (self, text) => self.run(work(text), { name: "n" }),
          mail: (self, text) => self.run(mail(text)),
          cancel: (self) => self.cancelJob("n"),
          deaf: () => Effect.uninterruptible(Effect.sleep(30_000))
        },
        { jobOptions: { Work } }
      )
      const a = yield* host("a", [Shop], { warnAfter: 10_000, ...options })
      const stuckAfter = (millis) => Effect.map(Effect.delay(operatorAt(a).report(), millis), ({ stuck }) => stuck)
      yield* a.run(call(Shop, "x", "run deaf"))
      yield* Effect.delay(a.run(call(Shop, "y", `${Work.concurrency ? "run" : "mail"} note done`)), 500)
      if (reason === "was cancelled") yield* a.run(call(Shop, "x", "cancel"))
      expect(yield* stuckAfter(1_000)).toEqual([])
      expect(yield* stuckAfter(22_000)).toMatchObject([
        { id: "x", reason: `an attempt of the job Work ${reason}, but still runs and holds a concurrency slot` },
        { id: "y", reason: expect.stringContaining(`waits, because an attempt of the job Work of Shop "x" ${reason}`) }
      ])
      expect(logged(/ignores its interruption/)).toHaveLength(Work.timeout ? 1 : 0)
      expect([yield* stuckAfter(10_000), yield* a.run(notes(Shop, "y"))]).toEqual([[], ["done"]])
    })
  }
})

describe("a job whose result is", () => {
  class Start extends Actor.Message("Start") {}
  class Render extends Actor.Message("Render") {}
  class Rendered extends Actor.Message("Rendered", { text: Schema.String }) {}
  const circular = { text: "x" }
  circular.self = circular
  const cases = {
    "a copy of a message is a dead letter": [
      { ...new Rendered({ text: "x" }) },
      [],
      [/fields of Rendered.*`new Rendered/]
    ],
    "a Stream inside an Effect is a dead letter": [Stream.make(new Rendered({ text: "x" })), [], [/Stream.unwrap/]],
    "an Effect inside an Effect is a dead letter": [Effect.sync(() => new Rendered({ text: "x" })), [], [/yield\*/]],
    "a list of messages is a dead letter": [[new Rendered({ text: "x" })], [], [/only contains one/]],
    "an Option of a message is a dead letter": [Option.some(new Rendered({ text: "x" })), [], [/only contains one/]],
    "a plain object with the tag of a message delivers that": [{ _tag: "Rendered", text: "x" }, ["x"], []],
    "a circular object with further fields just ends": [circular, [], []],
    "an object with a field of another type just ends": [{ text: 1 }, [], []],
    "an empty object just ends": [{}, [], []],
    "a Response just ends": [new Response("ok"), [], []],
    "a count just ends": [3, [], []],
    "an Option of a count just ends": [Option.some(3), [], []],
    "an Exit just ends": [Exit.fail("no"), [], []],
    "a list of rows just ends": [[{ id: 1 }, null], [], []]
  }
  for (const [name, [result, expected, causes]] of Object.entries(cases)) {
    story(name, function*({ host, keys }) {
      const handled = []
      let runs = 0
      const jobOptions = { Render: { onGiveUp: () => new Rendered({ text: "failed" }) } }
      const declared = { messages: [Start, Rendered], jobs: [Render], jobOptions, state: Schema.Int, initial: () => 0 }
      const Report = DurableActor.make("Report", declared).on(
        (self) => ({ Start: (n) => (self.run(new Render()), n), Rendered: (n, { text }) => (handled.push(text), n) }),
        { Render: () => Effect.sync(() => (runs++, result)) }
      )
      const a = yield* host("a", [Report])
      yield* a.run(tell(Report, "x", new Start()))
      const letters = yield* Effect.delay(a.run(deadLetters), 1_000)
      expect(letters.map(({ cause }) => cause)).toEqual(causes.map((text) => expect.stringMatching(text)))
      expect([handled, runs, yield* keys("jobs")]).toEqual([expected, 1, []])
    })
  }
})
