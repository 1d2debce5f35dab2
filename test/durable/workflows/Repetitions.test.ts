/** The calls of an activity take effect once, whoever repeats it. */
import { Clock, Effect, Schedule } from "effect"
import { Activity } from "effect/workflow"
import { expect } from "vitest"
import { call, notes, puppet } from "../actors/stage.js"
import { body, capturing, declare, finish, interrupt, Job, start, statusAfter, story, wait } from "./office.js"

const Child = declare("Child")

story("a call takes effect once if Effect repeats its activity", function*({ host, step }) {
  const Wallet = puppet("Wallet")
  const layers = [
    body(function*() {
      return yield* step(
        "pay",
        Effect.andThen(Effect.orDie(call(Wallet, "w", "note debit", { once: "debit" })), Child.execute({ id: "c" }))
      )
    }, capturing(Job)),
    body(function*() {
      return yield* wait("never")
    }, Child)
  ]
  const a = yield* host("a", layers, { actors: [Wallet] })
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt("c", Child)), 300)
  yield* a.run(finish())
  expect(yield* a.run(notes(Wallet, "w"))).toEqual(["debit"])
}, { crashes: true })

story(
  "a call takes effect once if its activity interrupts itself, and twice if it has two names",
  function*({ host, log, step }) {
    const Wallet = puppet("Wallet")
    const debit = (once) => Effect.orDie(call(Wallet, "w", "note debit", { once }))
    const a = yield* host(
      "a",
      body(function*() {
        const end = Effect.suspend(() => log.length < 3 ? Effect.interrupt : Effect.void)
        return yield* step(
          "pay",
          Effect.all([debit("first"), Clock.currentTimeMillis, Effect.sleep(10), debit("second"), end])
        )
      }),
      { actors: [Wallet] }
    )
    expect([yield* a.run(finish()), log.length, yield* a.run(notes(Wallet, "w"))]).toEqual(["pay", 3, [
      "debit",
      "debit"
    ]])
  }
)

for (const isNamedByAttempt of [false, true]) {
  story(
    `a retry around several activities ${isNamedByAttempt ? "repeats a call under a new name" : "repeats no call"}`,
    function*({ host, log, step }) {
      const Wallet = puppet("Wallet")
      const note = (text) => Effect.orDie(call(Wallet, "w", `note ${text}`, { once: text }))
      const a = yield* host(
        "a",
        body(function*() {
          const provider = Effect.suspend(() => log.includes("refund") ? Effect.void : Effect.fail("busy"))
          const debit = Effect.flatMap(
            Activity.CurrentAttempt,
            (n) => step(isNamedByAttempt ? `debit ${n}` : "debit", note("debit"))
          )
          const send = Effect.tapError(step("send", provider), () => step("refund", note("refund")))
          return yield* Activity.retry(Effect.andThen(debit, send), { times: 1 })
        }),
        { actors: [Wallet] }
      )
      expect([yield* a.run(finish()), yield* a.run(notes(Wallet, "w"))])
        .toEqual(["send", isNamedByAttempt ? ["debit", "refund", "debit"] : ["debit", "refund"]])
    }
  )
}

story("the activities of other branches do not block a retry that repeats its call", function*({ host, step }) {
  const Wallet = puppet("Wallet")
  const failed = new Set()
  const pay = (millis) => {
    const provider = Effect.suspend(() => failed.has(millis) ? Effect.void : (failed.add(millis), Effect.fail("busy")))
    const work = Effect.andThen(
      Effect.orDie(call(Wallet, "w", `note ${millis}`, { once: "pay" })),
      Effect.delay(provider, millis)
    )
    return Effect.retry(step(`pay ${millis}`, work), Schedule.spaced(millis === 100 ? 2_000 : 10))
  }
  const all = Effect.as(Effect.forEach([100, 200, 300], pay, { concurrency: 2 }), "paid")
  const a = yield* host("a", Job.toLayer(() => all), { actors: [Wallet] })
  yield* a.run(start())
  expect([yield* statusAfter(a, 5_000), (yield* a.run(notes(Wallet, "w"))).toSorted()])
    .toEqual(["succeeded", ["100", "200", "300"]])
})
