import { Effect, Fiber, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { expect } from "vitest"
import { scaled } from "../../../scale.js"
import { tell } from "../bank.js"
import { deadLetters, outcomeOf, range, story, together } from "../stage.js"
import { all } from "../worker.js"
import { cart, change, ids, Int, under, visit, withDefault } from "./cart.js"

class Credit extends Actor.Message("Credit") {}
class Bonus extends Actor.Message("Bonus", { amount: Int }) {}
class Mail extends Actor.Message("Mail") {}

const handlers = { Credit: ({ n }) => ({ n: n + 1 }), Bonus: ({ n }, { amount }) => ({ n: n + amount }) }
const first = cart({ n: Int }, { n: 0 }, { messages: [Credit], handlers })
const release = (isStuck, name?) =>
  cart(
    { n: Int },
    { n: 0 },
    {
      name,
      messages: [Credit, Bonus],
      jobs: [Mail],
      handlers: isStuck ? { ...handlers, Bonus: () => Effect.never } : handlers,
      jobHandlers: { Mail: () => isStuck ? Effect.never : Effect.succeed(new Bonus({ amount: 1_000 })) }
    }
  )
const [second, wallet] = [release(false), release(false, "Wallet")]
const waiting = all(DurableActors.waitingMessages)

story("calls of a new message and a new type wait for the end of the deploy", function*({ host }) {
  const old = yield* host("a", [first])
  const next = yield* host("b", [second, wallet])
  const calls = yield* Effect.forkChild(
    next.run(
      together(
        ids,
        (id) => together([second, wallet], (type) => tell(type, id, new Bonus({ amount: 5 }), { key: "once" }))
      )
    )
  )
  yield* Effect.sleep(5_000)
  yield* old.stop
  yield* Fiber.join(calls)
  const states = yield* next.run(together(ids, (id) => together([second, wallet], (type) => change(type, id))))
  expect(states.flat()).toEqual(range(32).map(() => ({ n: 5 })))
}, { seeds: scaled(2, 5) })

story("such a call is refused at its deadline, and never executed", function*({ caller, host }) {
  const old = yield* host("a", [first])
  const client = yield* caller("c", [second])
  const error = yield* client.run(Effect.flip(tell(second, "ann", new Bonus({ amount: 5 }), { timeout: 3_000 })))
  expect([error.reason, error.message]).toEqual(["Unsupported", expect.stringMatching(/Bonus.*in time/)])
  yield* old.stop
  const next = yield* host("b", [second])
  expect(yield* next.run(Effect.delay(change(second, "ann"), 3_000))).toEqual({ n: 0 })
})

story("a call of a removed message waits while a host still has it", function*({ host }) {
  const old = yield* host("a", [second])
  const removed = ["Bonus", "Mail"]
  const canary = yield* host("b", [cart({ n: Int }, { n: 0 }, { messages: [Credit], handlers, removed })])
  yield* Effect.sleep(3_000)
  const calls = yield* Effect.forkChild(old.run(together(ids, (id) => tell(second, id, new Bonus({ amount: 5 })))))
  yield* Effect.delay(canary.stop, 3_000)
  yield* Fiber.join(calls)
})

/** A release leaves two sends, a job and a reminder for each of two types. It is rolled back, and five credits follow. */
const rollBack = (stage) =>
  Effect.gen(function*() {
    const stuck = [release(true), release(true, "Wallet")]
    const leave = (type) => (_, self) => {
      for (const amount of [10, 20]) self.send(type, "bob", new Bonus({ amount }))
      self.run(new Mail())
      self.remind("later", { after: 4_000 }, new Bonus({ amount: 100 }))
    }
    yield* visit(stage, first)
    yield* under(stage, stuck, together(stuck, (type) => change(type, "ann", leave(type))))
    yield* visit(stage, first, (_, self) => range(5).forEach(() => self.send(first, "bob", new Credit())))
  })

story("stored messages that no host knows are listed, and run when their release returns", function*(stage) {
  yield* rollBack(stage)
  const listed = yield* under(stage, first, Effect.delay(waiting, 10_000))
  for (const type of ["Cart", "Wallet"]) {
    expect(listed.filter((one) => one.type === type).map(({ id, json, kind }) => [kind, id, JSON.parse(json).amount]))
      .toEqual([["send", "bob", 10], ["send", "bob", 20], ["job", "ann", undefined], ["reminder", "ann", 100]])
  }
  expect(stage.logged(/no host can read a stored Bonus for Cart/)).not.toEqual([])
  const after = Effect.delay(Effect.all([change(second, "bob"), change(wallet, "ann"), waiting, deadLetters]), 5_000)
  expect(yield* under(stage, [second, wallet], after)).toEqual([{ n: 35 }, { n: 1_100 }, [], []])
})

story("discarded messages never run, and later sends continue", function*(stage) {
  yield* rollBack(stage)
  const discardAll = Effect.flatMap(
    waiting,
    (found) => Effect.forEach(found.toReversed(), ({ key }) => DurableActors.discard(key))
  )
  expect(yield* under(stage, first, discardAll)).toEqual(range(8).map(() => true))
  const after = Effect.delay(Effect.all([change(second, "bob"), change(second, "ann"), deadLetters]), 10_000)
  expect(yield* under(stage, [second, wallet], after)).toEqual([{ n: 5 }, { n: 0 }, []])
  for (const table of ["outbox", "jobs", "reminders"]) expect(yield* stage.keys(table)).toEqual([])
  expect((yield* stage.keys("counters")).filter((key) => key.includes("discard"))).toEqual([])
}, { seeds: scaled(2, 5) })

story("with deadLetterUnknownAfter they become dead letters, which a later release can resend", function*(stage) {
  yield* rollBack(stage)
  const look = Effect.all([change(first, "bob"), Effect.map(deadLetters, ({ length }) => length)])
  const twice = Effect.all([Effect.delay(look, 15_000), Effect.delay(look, 25_000)])
  expect(yield* under(stage, first, twice, { deadLetterUnknownAfter: 20_000 })).toEqual([[{ n: 0 }, 0], [{ n: 0 }, 7]])
  // the first dead letter for the cart of bob holds the later sends back
  const resend = Effect.flatMap(deadLetters, Effect.forEach(({ key }) => DurableActors.resend(key, { force: true })))
  const both = Effect.delay(Effect.all([change(wallet, "bob"), change(second, "bob")]), 3_000)
  expect(yield* under(stage, [second, wallet], Effect.andThen(resend, both))).toEqual([{ n: 30 }, { n: 35 }])
})

story("a hotfix makes no dead letter of a message that another host knows", function*(stage) {
  const removed = ["Bonus", "Mail"]
  const hotfix = cart({ n: Int, note: Schema.optional(Int) }, { n: 0 }, { messages: [Credit], handlers, removed })
  yield* visit(stage, second)
  const old = yield* stage.host("a", [hotfix], { deadLetterUnknownAfter: 1 })
  const next = yield* stage.host("b", [second])
  yield* Effect.sleep(2_000)
  const sendAll = (_, self) => ids.forEach((id) => self.send(second, id, new Bonus({ amount: 1 })))
  const sent = yield* next.run(together(ids, (id) => outcomeOf(change(second, `from ${id}`, sendAll))))
  yield* Effect.sleep(5_000)
  yield* old.stop
  const count = sent.filter((outcome) => outcome !== "StepFailed").length
  expect(count).toBeGreaterThan(0)
  expect(yield* next.run(Effect.delay(together(ids, (id) => change(second, id)), 5_000))).toEqual(
    ids.map(() => ({ n: count }))
  )
}, { crashes: true })

story("a subscriber fails at an event that its release lacks, unless it opts to skip", function*(stage) {
  const [Paid, Gift] = ["Paid", "Gift"].map((tag) => Schema.TaggedStruct(tag, {}))
  const [before, after] = [Paid, Schema.Union([Paid, Gift])].map((events) => cart({ n: Int }, { n: 0 }, { events }))
  yield* visit(stage, after, (_, self) => ["Paid", "Gift", "Paid"].forEach((_tag) => self.publish({ _tag })))
  const read = (options) =>
    Effect.flatMap(
      DurableActor.ref(before, "ann"),
      (ref) => all(Stream.take(DurableActor.events(ref, { after: 0, ...options }), 2))
    )
  expect((yield* under(stage, before, read({ skipUnknown: true }))).map(({ number }) => number)).toEqual([1, 3])
  const { detail, reason } = yield* under(stage, before, Effect.flip(read({})))
  expect([reason, detail]).toEqual(["Unsupported", expect.stringMatching(/event 2 of Cart "ann".*skipUnknown: true/s)])
})

story("the messages of a release that was taken back also wait under a hotfix", function*(stage) {
  yield* rollBack(stage)
  const hotfix = cart({ n: Int, note: Schema.optional(Int) }, { n: 0 }, { messages: [Credit], handlers })
  expect(yield* under(stage, hotfix, Effect.delay(deadLetters, 10_000))).toEqual([])
})

story(
  "a host of a higher version calls earlier hosts with each message that its migration leaves as it is",
  function*({ host }) {
    const message = (one) => one._tag === "Bonus" ? new Bonus({ amount: 100 * one.amount }) : one
    const later = cart(
      { n: Int },
      { n: 0 },
      { messages: [Credit, Bonus], handlers, version: 2, migration: { from: second, state: (s) => s, message } }
    )
    yield* host("a", [second])
    const canary = yield* host("b", [later])
    yield* Effect.sleep(2_000)
    const outcomes = (one) => canary.run(together(ids, (id) => outcomeOf(tell(later, id, one, { timeout: 2_000 }))))
    expect(new Set(yield* outcomes(new Credit()))).toEqual(new Set([undefined]))
    expect(new Set(yield* outcomes(new Bonus({ amount: 1 })))).toEqual(new Set([undefined, "Unsupported"]))
  }
)

story("a message does not lose an optional field that has only one value", function*({ caller, host }) {
  class Trial extends Actor.Message("Credit", { isDryRun: Schema.optionalKey(Schema.Literal(true)) }) {}
  const later = cart({ n: Int }, { n: 0 }, { messages: [Trial] })
  yield* host("a", [first])
  const client = yield* caller("c", [later])
  expect(yield* client.run(outcomeOf(tell(later, "ann", new Trial({ isDryRun: true }), { timeout: 1_000 })))).toBe(
    "Unsupported"
  )
})

const paying = (fields, options?) => {
  class Pay extends Actor.Message("Pay", fields) {}
  return [
    cart(
      { n: Int },
      { n: 0 },
      { messages: [Pay], handlers: { Pay: (state, { fee = state.n }) => ({ n: fee }) }, ...options }
    ),
    Pay
  ]
}

story("a stored message keeps a field that has its default through a rollback", function*(stage) {
  const [[plain], [five, Pay], [nine]] = [paying({}), paying({ fee: withDefault(5) }), paying({ fee: withDefault(9) })]
  yield* visit(stage, five, (_, self) => self.remind("pay", { every: 5_000 }, new Pay({ fee: 5 })))
  yield* under(stage, plain, Effect.delay(Stream.runDrain(DurableActors.migrate(plain)), 6_000))
  expect(yield* under(stage, nine, Effect.delay(change(nine, "ann"), 6_000))).toEqual({ n: 5 })
})

story("a key recognises its message under the new name of a field", function*(stage) {
  const [[before, Old], [after, Pay]] = [
    paying({ amt: Int }),
    paying({ amount: Int }, { renamed: { "Pay.amt": "amount" } })
  ]
  yield* under(stage, before, tell(before, "ann", new Old({ amt: 1 }), { key: "k" }))
  const repeat = (amount) => outcomeOf(tell(after, "ann", new Pay({ amount }), { key: "k" }))
  expect(yield* under(stage, after, Effect.forEach([1, 77], repeat))).toEqual([undefined, "KeyReused"])
})

story("a dead letter shows its fields to a release that cannot read it", function*(stage) {
  const [[before, Pay], without] = [paying({ fee: Int }), cart({ n: Int }, { n: 0 }, { removed: ["Pay"] })]
  yield* visit(stage, before, (_, self) => self.remind("pay", { after: 5_000 }, new Pay({ fee: 5 })))
  const [{ json, message }] = yield* under(stage, without, Effect.delay(deadLetters, 6_000))
  expect([JSON.parse(json).fee, message]).toEqual([5, undefined])
})
