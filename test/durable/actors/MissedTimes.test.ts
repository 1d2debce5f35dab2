/** Cron tasks and repeating reminders report the times that they miss, unless they have `missed: "skip"`. */
import { Cron, Effect, Schema } from "effect"
import { DurableActor, DurableActors, Task } from "synod"
import { expect } from "vitest"
import { call, deadLetters, message, puppet, story } from "./stage.js"

const meter = (when, work: Effect.Effect<void> = Effect.void) => {
  const bills: Array<true> = []
  const Meter = puppet("Meter", {
    plan: (self) => self.remind("bill", when, message("bill")),
    end: (self) => self.cancel("bill"),
    bill: () => (bills.push(true), work)
  })
  return { Meter, bills }
}

const outage = (node, millis) => Effect.all([node.stop, Effect.sleep(millis), node.restart(), Effect.sleep(5_000)])

for (const when of [{ every: "1 minute" }, { cron: Cron.parseUnsafe("* * * * *") }]) {
  story(`each time of ${Object.keys(when)} fires, or counts in one dead letter`, function*({ host }) {
    const { Meter, bills } = meter(when)
    const a = yield* host("a", [Meter])
    yield* Effect.all([a.run(call(Meter, "x", "plan")), outage(a, 490_000)])
    expect(bills).toHaveLength(1)
    expect(yield* a.run(deadLetters)).toMatchObject([{ count: 7, cause: expect.stringContaining("has missed") }])
    yield* Effect.all([outage(a, 180_000), Effect.sleep(60_000)])
    const letters = yield* a.run(deadLetters)
    expect([bills.length, letters]).toMatchObject([3, [{ count: 9, needsForce: false }]])
    yield* a.run(DurableActors.resend(letters[0].key))
    yield* Effect.sleep(1_000)
    expect([bills.length, yield* a.run(deadLetters)]).toEqual([4, []])
  })
}

story("a reminder whose handler is slower than its interval keeps firing, with one dead letter", function*({ host }) {
  const { Meter, bills } = meter({ every: 1_000 }, Effect.sleep(3_000))
  const a = yield* host("a", [Meter])
  yield* Effect.all([a.run(call(Meter, "x", "plan")), Effect.sleep(60_000)])
  const letters = yield* a.run(deadLetters)
  expect(letters).toHaveLength(1)
  expect(bills.length).toBeGreaterThanOrEqual(19)
  // the times since the latest firing began are not counted yet
  expect(bills.length + letters[0].count).toBeGreaterThanOrEqual(55)
  expect(bills.length + letters[0].count).toBeLessThanOrEqual(60)
})

story("the retry of missed times needs force once their reminder is cancelled", function*({ host }) {
  const { Meter } = meter({ every: 60_000 })
  const a = yield* host("a", [Meter])
  yield* Effect.all([a.run(call(Meter, "x", "plan")), outage(a, 200_000)])
  yield* a.run(call(Meter, "x", "end"))
  expect(yield* a.run(deadLetters)).toMatchObject([{ count: 2, needsForce: true }])
})

story("a reminder that is late, but before its next time, reports nothing", function*({ host }) {
  const { Meter, bills } = meter({ every: 60_000 })
  const a = yield* host("a", [Meter])
  yield* Effect.all([a.run(call(Meter, "x", "plan")), outage(a, 100_000)])
  expect([bills.length, yield* a.run(deadLetters)]).toEqual([1, []])
})

story("`skip` reports nothing, and neither do the reminders of Synod's own types", function*({ host }) {
  const { Meter, bills } = meter({ every: 60_000, missed: "skip" })
  let runs = 0
  const Sweep = DurableActor.cron("sweep", "* * * * *", Effect.sync(() => runs++), { missed: "skip" })
  const Mail = Task.make("Mail", { payload: { to: Schema.String } })
  const a = yield* host("a", [Meter, Sweep, Mail.on(() => Effect.never)], { handoverTimeout: 100 })
  yield* a.run(Effect.all([call(Meter, "x", "plan"), Task.add(Mail, { to: "ann" }, { serialKey: "ann" })]))
  yield* Effect.all([Effect.sleep(2_000), outage(a, 490_000)])
  expect([bills.length, runs, yield* a.run(deadLetters)]).toEqual([1, 1, []])
})

story("a release can change `missed` for a reminder that onWake sets", function*({ host }) {
  let missed = "report"
  const Meter = puppet(
    "Meter",
    { wake: (self) => self.remind("bill", { every: 60_000, missed }, message("pass")) },
    { singletons: ["x"], onWake: () => message("wake") }
  )
  const a = yield* host("a", [Meter])
  yield* Effect.sleep(2_000)
  missed = "skip"
  yield* outage(a, 490_000)
  expect(yield* a.run(deadLetters)).toEqual([])
})

story("an unknown value of `missed` is refused, and so is one for a single time", function*({ host }) {
  expect(() => DurableActor.cron("sweep", "* * * * *", Effect.void, { missed: "run" })).toThrow(`"report" or "skip"`)
  for (const when of [{ every: 1_000, missed: "run" }, { after: 1_000, missed: "skip" }]) {
    const { Meter } = meter(when)
    const a = yield* host(when.missed, [Meter])
    expect((yield* a.run(Effect.flip(call(Meter, "x", "plan")))).message).toContain("missed")
    yield* a.stop
  }
}, { crashes: true })
