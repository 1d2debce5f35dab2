/** The inferred types of virtual actors, and of the nodes that list them. */
import { Context, Effect, type Layer, Schema } from "effect"
import { Actor, ActorNode, ActorRef, ActorSystem, VirtualActor } from "synod"
import { expect, test } from "tstyche"

class Score extends Actor.Request("Score", { payload: { points: Schema.Int }, success: Schema.Int }) {}
class Reset extends Actor.Message("Reset") {}
class Tick extends Actor.Message("Tick") {}
class Profiles extends Context.Service<Profiles, number>()("Profiles") {}
class Archive extends Context.Service<Archive, number>()("Archive") {}
class Bonus extends Context.Service<Bonus, number>()("Bonus") {}

const Counter = VirtualActor.make("Counter", { messages: [Score], private: [Tick], initial: () => 0 })
const CounterLive = Counter.on({ Score: (sum) => Actor.reply(sum, sum), Tick: (sum) => sum })
const Boss = VirtualActor.singleton("Boss", { messages: [Reset], initial: () => 0 }).on({ Reset: () => 0 })

declare const needsOf: <A, E, R>(layer: Layer.Layer<A, E, R>) => R

test("the state is what `initial` gives: as a value, from an Effect or from a generator", () => {
  const Plain = VirtualActor.make("Plain", { messages: [Reset], initial: ({ id }) => id })
  Plain.on({ Reset: (state) => (expect(state).type.toBe<string>(), state) })
  expect(Plain.on).type.not.toBeCallableWith({ Reset: () => 1 })
  expect(Plain.on).type.not.toBeCallableWith({})

  VirtualActor.make("Loaded", {
    messages: [Reset],
    initial: ({ id }) => Effect.succeed([id]),
    stopping: (state) => (expect(state).type.toBe<Array<string>>(), Effect.void)
  }).on({ Reset: (state) => (expect(state).type.toBe<Array<string>>(), state) })

  VirtualActor.make("Generated", {
    messages: [Reset],
    *initial({ id }) {
      return { id, sum: yield* Profiles }
    },
    *stopping(state) {
      expect(state).type.toBe<{ id: string; sum: number }>()
      yield* Archive
    }
  }).on({ Reset: (state) => (expect(state).type.toBe<{ id: string; sum: number }>(), state) })
})

test("a node requires the services of `initial`, `stopping` and the handlers, except those that it provides", () => {
  const Player = VirtualActor.make("Player", {
    messages: [Score],
    *initial() {
      yield* Effect.addFinalizer(() => Effect.void)
      yield* ActorSystem.ActorSystem
      return yield* Profiles
    },
    stopping: () => Effect.asVoid(Archive)
  }).on({
    *Score(sum, { points }) {
      yield* ActorRef.tell(yield* VirtualActor.ref(Boss), new Reset())
      return Actor.reply(sum, sum + points * (yield* Bonus))
    }
  })
  expect(needsOf(ActorNode.layer([Player, Boss]))).type.toBe<Profiles | Archive | Bonus>()
  expect(needsOf(ActorNode.layer([CounterLive, Boss]))).type.toBe<never>()
  expect(needsOf(ActorNode.layerCaller([Player]))).type.toBe<never>()
})

test("a host needs handlers and a caller does not, and both let a program send", () => {
  expect(ActorNode.layer).type.not.toBeCallableWith([Counter])
  const program = Effect.andThen(ActorSystem.ActorSystem, VirtualActor.ref(Counter, "a"))
  expect<Effect.Services<typeof program>>().type.toBe<ActorSystem.ActorSystem | VirtualActor.VirtualActors>()
  expect(Effect.runPromise).type.toBeCallableWith(Effect.provide(program, ActorNode.layer([CounterLive])))
  expect(Effect.runPromise).type.toBeCallableWith(Effect.provide(program, ActorNode.layerCaller([Counter])))
  expect(Effect.runPromise).type.not.toBeCallableWith(Effect.provide(program, ActorNode.layer([])))
})

test("a singleton takes no id and does not sleep, and each other type needs an id", () => {
  expect(VirtualActor.ref(Boss)).type.toBe<Effect.Effect<ActorRef.ActorRef<Reset>, never, VirtualActor.VirtualActors>>()
  expect(VirtualActor.ref).type.not.toBeCallableWith(Boss, "a")
  expect(VirtualActor.ref).type.not.toBeCallableWith(Counter)
  expect(VirtualActor.ref).type.not.toBeCallableWith(CounterLive)
  expect(VirtualActor.singleton).type.not.toBeCallableWith("Lazy", { messages: [], initial: () => 0, sleepAfter: 1 })
})

test("a ref refuses a foreign message and a private one, which only `self` accepts", () => {
  Effect.map(VirtualActor.ref(CounterLive, "a"), (ref) => {
    expect(ref).type.toBe<ActorRef.ActorRef<Score>>()
    expect(ActorRef.tell).type.not.toBeCallableWith(ref, new Reset())
    expect(ActorRef.tell).type.not.toBeCallableWith(ref, new Tick())
  })
  Counter.on((self) => {
    expect(self.id).type.toBe<string>()
    expect(ActorRef.tell).type.toBeCallableWith(self.ref, new Tick())
    expect(ActorRef.tell).type.not.toBeCallableWith(self.ref, new Reset())
    return { Score: (sum) => Actor.reply(sum, sum), Tick: (sum) => sum }
  })
})

test("two types that send to each other are inferred", () => {
  const Ping = VirtualActor.make("Ping", { messages: [Tick], initial: () => 0 })
  const Pong = VirtualActor.make("Pong", { messages: [Reset], initial: () => "" })
  const PingLive = Ping.on((self) => ({
    *Tick(count) {
      yield* ActorRef.tell(yield* VirtualActor.ref(Pong, self.id), new Reset())
      return count + (yield* Bonus)
    }
  }))
  const PongLive = Pong.on((self) => ({
    Reset: (text) => Effect.as(Effect.flatMap(VirtualActor.ref(Ping, self.id), ActorRef.tell(new Tick())), text)
  }))
  expect(PingLive).type.toBeAssignableTo<VirtualActor.Behavior<Tick, Bonus | VirtualActor.VirtualActors>>()
  expect(needsOf(ActorNode.layer([PingLive, PongLive]))).type.toBe<Bonus>()
})
