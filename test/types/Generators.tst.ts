/** The inferred types of handlers that are generator functions. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as DurableActor from "synod/durable/DurableActor"
import { expect, test } from "tstyche"

class Close extends Actor.Message("Close") {}
class Pay extends Actor.Request("Pay", { payload: { by: Schema.Int }, success: Schema.Int, failure: Schema.String }) {}
class Mail extends Actor.Message("Mail", { text: Schema.String }) {}
class Rates extends Context.Service<Rates, number>()("Rates") {}
class Mailer extends Context.Service<Mailer, (text: string) => void>()("Mailer") {}

const State = Schema.Struct({ status: Schema.Literals(["open", "closed"]), sum: Schema.Int })
type State = typeof State.Type
const initial = (): State => ({ status: "open", sum: 0 })
const Plain = Actor.make("Plain", { messages: [Close, Pay], initial })
const Durable = DurableActor.make("Durable", { messages: [Close, Pay], jobs: [Mail], state: State, initial })

test("a plain actor requires what its generators yield", () => {
  const behavior = Plain.on({
    *Close(state) {
      yield* Effect.addFinalizer(() => Effect.void)
      return { ...state, status: "closed" }
    },
    *Pay(state, { by }) {
      expect(state).type.toBe<State>()
      expect(by).type.toBe<number>()
      if (state.status === "closed") return yield* Effect.fail("closed")
      return Actor.reply(by * (yield* Rates), state)
    }
  })
  expect(behavior).type.toBe<Actor.Behavior<Close | Pay, never, Rates>>()
})

test("a durable actor requires what its handlers and jobs yield", () => {
  const behavior = Durable.on((self) => ({
    Close: (state) => state,
    *Pay(state, { by }) {
      self.run(new Mail({ text: "paid" }))
      return Actor.reply(by * (yield* Rates), { ...state, status: "closed" })
    }
  }), {
    *Mail({ text }) {
      const mail = yield* Mailer
      mail(text)
      return new Close()
    }
  })
  expect(behavior._R).type.toBe<Mailer | Rates | undefined>()
})

test("a generator has the failures and the result of its message", () => {
  const Close = (state: State) => state
  const Pay = (state: State) => Actor.reply(1, state)
  const yielding = <A, E>(effect: Effect.Effect<A, E>) =>
    function*() {
      return yield* effect
    }
  expect(Plain.on).type.toBeCallableWith({ Close: yielding(Effect.sync(initial)), Pay: yielding(Effect.fail("no")) })
  expect(Plain.on).type.not.toBeCallableWith({ Close: yielding(Effect.fail("no")), Pay })
  expect(Plain.on).type.not.toBeCallableWith({ Close: yielding(Effect.succeed(1)), Pay })
  expect(Plain.on).type.not.toBeCallableWith({ Close, Pay: yielding(Effect.fail(1)) })
  expect(Plain.on).type.not.toBeCallableWith({ Close, Pay: yielding(Effect.sync(initial)) })
})

test("initial and stopping give their state, failures and services", () => {
  const behavior = Actor.make("Hooks", {
    messages: [Close],
    *initial(self) {
      self.timers.once("close", "1 hour", new Close())
      yield* Effect.addFinalizer(() => Effect.void)
      const rate = yield* Rates
      if (rate < 0) return yield* Effect.fail("negative" as const)
      if (rate === 0) yield* Effect.fail(0 as const)
      return { rate, sum: 0 }
    },
    *stopping(state, reason) {
      expect(state).type.toBe<{ rate: number; sum: number }>()
      yield* Effect.log(reason._tag)
      const mail = yield* Mailer
      mail("stopped")
    }
  }).on({ Close: (state) => ({ ...state, sum: state.sum + 1 }) })
  expect(behavior).type.toBe<Actor.Behavior<Close, "negative" | 0, Mailer | Rates>>()

  const simple = Actor.make("Simple", {
    messages: [Close],
    *initial() {
      yield* Effect.void
      return 0
    },
    stopping: () => Effect.callback<void>((resume) => resume(Effect.void))
  }).on({ Close: (count) => count + 1 })
  expect(simple).type.toBe<Actor.Behavior<Close, never, never>>()
})

test("stopping cannot fail, and a generator cannot end with an Effect as the state", () => {
  const ending = <A, E>(effect: Effect.Effect<A, E>) =>
    function*() {
      return yield* effect
    }
  expect(Actor.make).type.toBeCallableWith("A", { messages: [], initial, stopping: ending(Effect.void) })
  expect(Actor.make).type.not.toBeCallableWith("A", { messages: [], initial, stopping: ending(Effect.fail("no")) })
  expect(Actor.make).type.not.toBeCallableWith("A", { messages: [], initial: ending(Effect.exit(Effect.void)) })
})

test("a generator of other values is a state", () => {
  const numbers = function*() {
    yield 1
  }
  Actor.make("Numbers", { messages: [Close], initial: () => numbers() }).on({
    Close: (state) => {
      expect(state).type.toBe<ReturnType<typeof numbers>>()
      return state
    }
  })
})
