/** A key that the user has chosen outlasts its answer. */
import { Effect } from "effect"
import { ActorArchive, ActorStore, DurableActor } from "synod"
import { generatedKey } from "synod/actor/declare/internal/generatedKeys"
import { expect } from "vitest"
import { operatorAt } from "./operations/operator.js"
import { call, notes, outcomeOf, post, puppet, range, request, story, together } from "./stage.js"
import { all } from "./worker.js"

const slow = { lostAfter: "4 hours", timeout: "1 hour" }
const twoDays = Effect.sleep("50 hours")
const Bank = puppet("Bank", { fail: () => Effect.fail("no") })

const execute = (words, key) =>
  Effect.flatMap(DurableActor.ref(Bank, "x"), (ref) => DurableActor.execute(ref, request(words), { key }))

const transfer = (words, options?) =>
  DurableActor.transaction(["x", "y"].map((id) => DurableActor.part(Bank, id, request(words))), options)

story("a repetition never runs after its answer has expired", function*({ host, keys }) {
  const a = yield* host("a", [Bank], slow)
  const [asked, told] = [call(Bank, "x", "note asked", { key: "a" }), post(Bank, "x", "note told", { key: "t" })]
  yield* a.run(Effect.all([asked, told, outcomeOf(call(Bank, "x", "fail", { key: "f" }))]))
  yield* Effect.all([twoDays, a.stop, a.restart()])
  expect(yield* keys("expiry")).toEqual([])

  yield* a.run(Effect.all([told, execute("note asked", "a")]))
  expect(yield* a.run(Effect.forEach([asked, execute("fail", "f"), execute("note other", "a")], Effect.flip)))
    .toMatchObject([
      { reason: "AnswerExpired", detail: expect.stringContaining("has taken effect") },
      { reason: "AnswerExpired", detail: expect.stringContaining("declared failure") },
      { reason: "KeyReused" }
    ])
  expect(yield* a.run(notes(Bank, "x"))).toEqual(["asked", "told"])
})

story("a transaction is not repeated after its answers have expired", function*({ host }) {
  const a = yield* host("a", [Bank], slow)
  yield* Effect.andThen(a.run(transfer("note paid", { key: "k" })), twoDays)
  const again = (words) => a.run(outcomeOf(transfer(words, { key: "k" })))
  expect([yield* again("note paid"), yield* again("note other")]).toEqual(["AnswerExpired", "KeyReused"])
  expect(yield* a.run(notes(Bank, "x"))).toEqual(["paid"])
})

for (const way of ["directly", "through another actor"]) {
  story(
    `a call that has crashed does not repeat what it has paid ${way}, however late it is repeated`,
    function*({ host, keys }) {
      let runs = 0
      const pay = Effect.asVoid(Effect.orDie(call(Bank, "x", "note paid", { once: "pay" })))
      const Relay = puppet("Relay", { pay: () => pay })
      const payment = way === "directly" ? pay : Effect.orDie(call(Relay, "x", "pay", { once: "pay" }))
      const Shop = puppet("Shop", {
        buy: () => Effect.andThen(payment, ++runs === 1 ? Effect.die("later") : Effect.succeed("sold"))
      })
      const a = yield* host("a", [Bank, Relay, Shop], slow)
      const buy = a.run(outcomeOf(call(Shop, "x", "buy", { key: "order" })))
      expect(yield* buy).toBe("StepFailed")
      yield* Effect.all([twoDays, a.stop, a.restart(), twoDays])
      expect([yield* buy, yield* a.run(notes(Bank, "x"))]).toEqual(["sold", ["paid"]])
      yield* twoDays
      expect([(yield* keys("keys")).length, yield* keys("expiry")]).toEqual([1, []])
    },
    { crashes: true }
  )
}

story("the payment of a call that is never repeated shrinks to a mark, which a purge removes", function*(stage) {
  const outcomes = []
  const pay = Effect.map(outcomeOf(call(Bank, "x", "note paid", { once: "pay" })), (outcome) => outcomes.push(outcome))
  const Shop = puppet("Shop", { buy: () => Effect.andThen(pay, Effect.die("later")) })
  const a = yield* stage.host("a", [Bank, Shop], slow)
  const buy = (host) => host.run(outcomeOf(call(Shop, "x", "buy", { key: "order" })))
  yield* Effect.all([buy(a), twoDays, a.stop, stage.restore])
  const b = yield* stage.host("b", [Bank, Shop], slow)
  yield* Effect.sleep("8 days")
  expect([(yield* stage.keys("keys")).length, yield* stage.keys("expiry")]).toEqual([1, []])
  yield* buy(b)
  expect([outcomes, yield* b.run(notes(Bank, "x"))]).toEqual([["paid", "AnswerExpired"], ["paid"]])
  yield* operatorAt(b).purge({ type: "Bank", id: "x" })
  expect(yield* stage.keys("keys")).toEqual([])
}, { crashes: true })

story("a key that Synod has generated leaves no mark", function*({ host, keys }) {
  const a = yield* host("a", [Bank], slow)
  yield* a.run(Effect.all([call(Bank, "x", "note paid", { key: generatedKey("17") }), transfer("note moved")]))
  yield* twoDays
  expect(yield* keys("keys")).toEqual([])
})

story("no key leaves a mark under a keyLifetime that the user has set", function*({ host, keys }) {
  const a = yield* host("a", [Bank], { ...slow, keyLifetime: "24 hours" })
  yield* Effect.andThen(a.run(call(Bank, "x", "note paid", { key: "k" })), twoDays)
  expect(yield* keys("keys")).toEqual([])
})

story("a purge removes the marks of its actor, and its other keys leave none", function*({ host, keys }) {
  const a = yield* host("a", [Bank], slow)
  const pay = (id, key) =>
    a.run(Effect.all([call(Bank, id, "note asked", { key }), post(Bank, id, "note told", { key: `${key}!` })]))
  yield* Effect.all([pay("x", "old"), pay("y", "old"), twoDays, pay("x", "new")])
  yield* operatorAt(a).purge({ type: "Bank", id: "x" })
  expect(yield* keys("keys")).toHaveLength(4)
  yield* twoDays
  expect(yield* keys("keys")).toHaveLength(2)
}, { partitions: 1 })

story("a mark takes at most 100 bytes in a backup", function*({ host, keys, store }) {
  const Echo = puppet("Echo", { fail: (_, text) => Effect.fail(text) })
  const a = yield* host("a", [Echo], slow)
  const size = Effect.map(
    Effect.provideService(all(ActorArchive.backupStream()), ActorStore.ActorStore, store),
    (pieces) => pieces.reduce((sum, { length }) => sum + length, 0)
  )
  const long = "x".repeat(500)
  const before = yield* size
  yield* a.run(together(range(200), (i) => outcomeOf(call(Echo, long, `fail ${long}`, { key: `${long} ${i}` }))))
  yield* twoDays
  expect(yield* keys("keys")).toHaveLength(200)
  expect(((yield* size) - before) / 200).toBeLessThanOrEqual(100)
})
