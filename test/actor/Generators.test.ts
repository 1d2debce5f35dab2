/** A handler that is a generator function does what the same body does in `Effect.gen`. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Logger, Schema } from "effect"
import { Actor, ActorRef, ActorSystem, Supervision } from "synod"
import * as Isolated from "synod/lab/testing/Isolated"

class Fee extends Context.Service<Fee, number>()("test/Fee") {}
class Deposit extends Actor.Message("Deposit", { amount: Schema.Int }) {}
class Withdraw
  extends Actor.Request("Withdraw", { payload: { amount: Schema.Int }, success: Schema.Int, failure: Schema.String })
{}

const handlers = {
  *Deposit(balance, { amount }) {
    if (amount < 0) throw new RangeError("a negative deposit")
    yield* Effect.yieldNow
    return balance + amount
  },
  *Withdraw(balance, { amount }) {
    const rest = balance - amount - (yield* Fee)
    if (rest < 0) return yield* Effect.fail("too much")
    return Actor.reply(rest, rest)
  }
}
const Account = Actor.make("Account", { messages: [Deposit, Withdraw], initial: () => 0 })

const forms = {
  "a method": Account.on(handlers),
  "a method with self": Account.on(() => handlers),
  "a generator function around one": Account.on({
    ...handlers,
    *Deposit(...given) {
      return yield* handlers.Deposit(...given)
    }
  })
}

for (const [name, behavior] of Object.entries(forms)) {
  for (const tracing of [false, true]) {
    it.effect(`${name} changes the state, answers, fails and crashes${tracing ? ", with tracing" : ""}`, () =>
      Effect.gen(function*() {
        const ref = yield* ActorSystem.spawn(behavior, { supervision: Supervision.resume })
        for (const amount of [10, -1, 5]) yield* ActorRef.tell(ref, new Deposit({ amount }))
        expect(yield* Effect.flip(ActorRef.ask(ref, new Withdraw({ amount: 15 })))).toBe("too much")
        expect(yield* ActorRef.ask(ref, new Withdraw({ amount: 4 }))).toBe(10)
      }).pipe(
        Effect.withSpan("test"),
        Effect.provideService(Fee, 1),
        Effect.provide(ActorSystem.layerLocal({ tracing }))
      ))
  }

  it.effect(`${name} runs in isolation`, () =>
    Effect.map(
      Effect.provideService(Isolated.run(behavior, [new Deposit({ amount: 5 }), new Withdraw({ amount: 1 })]), Fee, 1),
      ({ state }) => expect(state).toBe(3)
    ))
}

it.effect("an actor whose state is a generator can replace it", () =>
  Effect.gen(function*() {
    class Next extends Actor.Request("Next", { success: Schema.Int }) {}
    function* numbers(from) {
      for (let n = from;; n++) yield n
    }
    const ref = yield* ActorSystem.spawn(
      Actor.make("Numbers", { messages: [Deposit, Next], initial: () => numbers(1) }).on({
        Deposit: (_, { amount }) => numbers(amount),
        Next: (state) => Actor.reply(state.next().value, state)
      })
    )
    yield* ActorRef.tell(ref, new Deposit({ amount: 7 }))
    expect([yield* ActorRef.ask(ref, new Next()), yield* ActorRef.ask(ref, new Next())]).toEqual([7, 8])
  }).pipe(Effect.provide(ActorSystem.layerLocal())))

it.effect("a generator that an ordinary function returns is the next state, with one warning", () => {
  const lines = []
  return Effect.gen(function*() {
    class Next extends Actor.Request("Next", { success: Schema.Int }) {}
    function* numbers(from) {
      for (let n = from;; n++) yield n
    }
    const Numbers = Actor.make("Numbers", { messages: [Deposit, Next], initial: () => [0].values() }).on({
      Deposit: (_, { amount }) => numbers(amount),
      Next: (state) => Actor.reply(state.next().value, state)
    })
    for (const amount of [7, 3]) {
      const ref = yield* ActorSystem.spawn(Numbers)
      yield* ActorRef.tell(ref, new Deposit({ amount }))
      expect(yield* ActorRef.ask(ref, new Next())).toBe(amount)
    }
    expect(lines).toEqual([expect.stringContaining("the handler of Deposit has returned a generator")])
  }).pipe(
    Effect.provide(ActorSystem.layerLocal()),
    Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))]))
  )
})

it.effect("initial and stopping can be generator functions", () =>
  Effect.gen(function*() {
    const journal = []
    const Hooks = Actor.make("Hooks", {
      messages: [Deposit, Withdraw],
      *initial() {
        yield* Effect.addFinalizer(() => Effect.sync(() => journal.push("closed")))
        const fee = yield* Fee
        return fee > 0 ? 10 * fee : yield* Effect.fail("no fee")
      },
      *stopping(balance, reason) {
        journal.push([balance, reason._tag, yield* Fee])
      }
    }).on(handlers)

    const ref = yield* Effect.provideService(ActorSystem.spawn(Hooks, { supervision: Supervision.restart() }), Fee, 1)
    for (const amount of [5, -1, 2]) yield* ActorRef.tell(ref, new Deposit({ amount }))
    expect(yield* ActorRef.ask(ref, new Withdraw({ amount: 1 }))).toBe(10)
    yield* ActorSystem.stop(ref)
    expect(journal).toEqual(["closed", [10, "Stopped", 1], "closed"])
    expect(yield* Effect.flip(Effect.provideService(ActorSystem.spawn(Hooks), Fee, 0))).toBe("no fee")
  }).pipe(Effect.provide(ActorSystem.layerLocal())))
