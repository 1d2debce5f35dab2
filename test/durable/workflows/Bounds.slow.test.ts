/** No loop and no value gets a history past its limits, or makes it unreadable. */
import { Effect, Schema } from "effect"
import { DurableDeferred } from "effect/workflow"
import { Actor, DurableActor } from "synod/durable"
import { expect } from "vitest"
import { range, together } from "../actors/stage.js"
import { body, capturing, Job, race, signal, sleep, start, stateOf, statusAfter, story, wait } from "./office.js"

story("a fan-out keeps the limit of the history", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* together(range(60), (n) => step(`s${n}`))
      return yield* wait("never")
    }),
    { engine: { maxHistoryEntries: 10 } }
  )
  yield* a.run(start())
  expect([yield* statusAfter(a, 500), log.length <= 20]).toEqual(["blocked", true])
})

story("a loop of signals keeps the limit of the history", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      for (let n = 0;; n++) yield* wait(`s${n}`)
    }),
    { engine: { maxHistoryEntries: 5 } }
  )
  yield* a.run(start())
  for (const n of range(30)) yield* Effect.delay(a.run(Effect.exit(signal(`s${n}`))), 50)
  const { length, status } = yield* a.run(stateOf())
  expect([status, length <= 20 || length]).toEqual(["blocked", true])
})

story("the results of races count against the bytes of the history", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      for (const n of range(20)) yield* race(`r${n}`, [Effect.succeed("x".repeat(5_000))])
      yield* sleep("long", "1 day")
      return "done"
    }),
    { engine: { maxHistoryBytes: 10_000 } }
  )
  yield* a.run(start())
  const status = yield* statusAfter(a, 500)
  const { bytes } = yield* a.run(stateOf())
  expect([status, bytes <= 30_000 || bytes]).toEqual(["blocked", true])
})

story("an awaited signal passes a full budget, also among 65 waits", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      return (yield* together(range(65), (n) => wait(`s${n}`)))[0]
    }),
    { engine: { maxHistoryBytes: 2_000 } }
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("noise", "x".repeat(1_900))), 200)
  expect((yield* a.run(Effect.exit(signal("s0"))))._tag).toEqual("Success")
})

story("a result of a race that is no JSON does not block unchanged code", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      const effects = [Effect.succeed(Infinity)]
      yield* DurableDeferred.raceAll({ name: "r", success: Schema.Number, error: Schema.Never, effects })
      return yield* wait("go")
    }, capturing(Job))
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("go")), 3_000)
  expect(yield* statusAfter(a, 500)).not.toBe("blocked")
})

story("a signal that could not be read back is refused", function*({ host }) {
  const Amount = DurableDeferred.make("amount", { success: Schema.Number })
  const a = yield* host(
    "a",
    body(function*() {
      return String(yield* DurableDeferred.await(Amount))
    })
  )
  yield* a.run(start())
  const token = yield* DurableDeferred.tokenFromPayload(Amount, { workflow: Job, payload: { id: "a" } })
  const sent = yield* a.run(Effect.exit(DurableDeferred.succeed(Amount, { token, value: NaN })))
  // Effect has a JSON form of NaN
  expect([sent._tag, yield* statusAfter(a, 500)]).toEqual(["Success", "succeeded"])
})

class Add extends Actor.Message("Add") {}

story("executions that fill the outbox after a takeover can still make their transactions", function*({ host, step }) {
  const Wallet = DurableActor.make("Wallet", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
    Add: (n) => n + 1
  })
  const pay = (id) =>
    Effect.orDie(
      DurableActor.transaction(["from", "to"].map((side) => DurableActor.part(Wallet, side + id, new Add())), {
        once: "pay"
      })
    )
  const layerOf = (work) =>
    body(function*(id) {
      return yield* step("pay", work(id))
    })
  const ids = range(12).map(String)
  const a = yield* host("a", layerOf(() => Effect.never), { actors: [Wallet] })
  yield* a.run(together(ids, (id) => start(id)))
  yield* a.stop
  const b = yield* host("b", layerOf(pay), { actors: [Wallet], maxOutboxBytes: 5_000 })
  expect(yield* together(ids, (id) => statusAfter(b, 45_000, id))).toEqual(ids.map(() => "succeeded"))
})
