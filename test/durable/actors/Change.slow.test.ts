import { Effect, Layer, Schema, Stream } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { it } from "../../simulated.js"
import { Account, ask, Balance, database, Deposit, host, remote, tell } from "./bank.js"

class Euros extends Actor.Message("Deposit", { euros: Schema.Int }) {}
class Cents extends Actor.Message("Deposit", { cents: Schema.Int }) {}
class Later extends Actor.Message("Later") {}

const First = DurableActor.make("Wallet", { messages: [Euros, Later, Balance], state: Schema.Int, initial: () => 0 })
const first = First.on((self) => ({
  Deposit: (total, { euros }) => total + euros,
  Later: (total) => (self.remind("pay", { after: 2_000 }, new Euros({ euros: 1 })), total),
  Balance: (total) => Actor.reply(total, total)
}))

const inCents = (fields, extra) =>
  DurableActor.make("Wallet", {
    messages: [Cents, Balance],
    state: Schema.Struct({ cents: Schema.Int, ...fields }),
    initial: () => ({ cents: 0 }),
    ...extra
  }).on({
    Deposit: (state, { cents }) => ({ ...state, cents: state.cents + cents, ..."note" in fields && { note: "new" } }),
    Balance: (state) => Actor.reply(state.cents, state)
  })

const migration = {
  from: First,
  state: (euros) => ({ cents: euros * 100 }),
  message: (message) => message._tag === "Deposit" ? new Cents({ cents: message.euros * 100 }) : message
}

const begin = (types, options?, store?) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    yield* cluster.start("store", database(store))
    return [yield* cluster.start("a", host("a", types, options)), cluster]
  })
const upgrade = (node, type) => Effect.andThen(node.stop, node.restart({ layer: host("a", [type]) }))

it.sim(
  "a migration converts states, waiting reminders and the messages of earlier callers",
  { seeds: 1 },
  Effect.gen(function*() {
    const [a, cluster] = yield* begin([first])
    const caller = yield* cluster.start("c", Layer.provide(DurableActors.layerCaller([First]), remote("c")))
    yield* caller.run(Effect.andThen(tell(First, "x", new Euros({ euros: 3 })), tell(First, "x", new Later())))
    const second = inCents({}, { version: 2, migration })
    const upgraded = yield* upgrade(a, second)
    yield* caller.run(tell(First, "x", new Euros({ euros: 2 })))
    yield* Effect.sleep(2_500)
    expect(yield* upgraded.run(ask(second, "x", new Balance()))).toBe(600)
    const back = yield* upgrade(upgraded, first)
    expect(yield* Effect.flip(back.run(ask(first, "x", new Balance())))).toMatchObject({ reason: "Unsupported" })
  })
)

it.sim(
  "a node records its Schemas although the first call of its store fails",
  { seeds: 1 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    let calls = 0
    const late = Layer.effect(
      ActorStore.ActorStore,
      Effect.map(ActorStore.ActorStore, (store) => ({
        ...store,
        scan: (ranges) => calls++ === 0 ? new ActorStore.ActorStoreError({ detail: "not yet" }) : store.scan(ranges)
      }))
    )
    yield* cluster.start("store", database())
    const layer = DurableActors.layer([first]).pipe(Layer.provide(late), Layer.provide(remote("a")))
    const a = yield* cluster.start("a", layer)
    yield* a.run(tell(First, "x", new Euros({ euros: 3 })))
    const second = inCents({}, { version: 2, migration })
    expect(yield* (yield* upgrade(a, second)).run(ask(second, "x", new Balance(), { timeout: 2_000 }))).toBe(300)
  })
)

it.sim(
  "a state that cannot be translated keeps the node from hosting",
  { seeds: 1 },
  Effect.gen(function*() {
    const [a] = yield* begin([first])
    yield* a.run(tell(first, "x", new Euros({ euros: 3 })))
    const wrong = yield* upgrade(a, inCents({}, {}))
    expect(yield* Effect.flip(wrong.run(DurableActors.ready))).toMatchObject({ _tag: "IncompatibleActor" })
    expect(yield* (yield* upgrade(wrong, first)).run(ask(first, "x", new Balance()))).toBe(3)
  })
)

class Fill extends Actor.Message("Fill", { bytes: Schema.Int }) {}
const Box = DurableActor.make("Box", { messages: [Fill], state: Schema.String, initial: () => "" }).on((self) => ({
  Fill: (_, { bytes }) => (bytes === 0 && self.delete(), "x".repeat(bytes))
}))

it.sim(
  "a full store refuses growth, and deletions make room",
  { seeds: 1 },
  Effect.gen(function*() {
    const [a] = yield* begin([Box], {}, { maxBytes: 50_000 })
    const fill = (id, bytes) => a.run(tell(Box, id, new Fill({ bytes })))
    yield* fill("x", 30_000)
    expect(yield* Effect.flip(fill("y", 30_000))).toMatchObject({ reason: "Full" })
    yield* fill("x", 0)
    yield* fill("y", 30_000)
    expect(yield* a.run(Stream.runCollect(DurableActors.ids(Box)))).toEqual(["y"])
  })
)

const Channel = DurableActor.make("Channel", {
  messages: [Fill],
  state: Schema.Int,
  events: Schema.String,
  initial: () => 0
})
  .on((self) => ({ Fill: (_, { bytes }) => bytes === 0 ? (self.delete(), 0) : self.publish("x".repeat(bytes)) }))

it.sim(
  "a full store deletes an actor that has only events",
  { seeds: 1 },
  Effect.gen(function*() {
    const [a] = yield* begin([Channel], {}, { maxBytes: 20_000 })
    const fill = (id, bytes) => a.run(tell(Channel, id, new Fill({ bytes })))
    for (const bytes of [5_000, 500, 1]) yield* Effect.flip(Effect.forever(fill("x", bytes)))
    yield* fill("x", 0)
    yield* fill("y", 10_000)
  })
)

it.sim(
  "a host serves nothing from a store that has lost its data, until it is restarted",
  { seeds: 1 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const store = yield* cluster.start("store", database())
    const a = yield* cluster.start("a", host("a", [Account], { timeout: 3_000 }))
    yield* a.run(tell(Account, "ann", new Deposit({ amount: 1 })))
    yield* store.restart()
    expect(yield* Effect.flip(a.run(ask(Account, "ann", new Balance())))).toMatchObject({ _tag: "OutcomeUnknown" })
    yield* a.restart()
    expect(yield* a.run(ask(Account, "ann", new Balance()))).toBe(0)
  })
)
