import { Effect, Fiber, Latch, Layer } from "effect"
import { ActorStore, DurableActors } from "synod"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"
import { Account, ask, Balance, database, Deposit, host, remote, tell } from "./bank.js"

const deposit = tell(Account, "ann", new Deposit({ amount: 1 }))
const balance = ask(Account, "ann", new Balance())

it.sim(
  "a paused owner serves no stale read, also before it learns of its successor",
  { seeds: 2 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const views = yield* Latch.make(true)
    const heldBack = Layer.effect(
      ActorStore.ActorStore,
      Effect.map(ActorStore.ActorStore, (store) => ({
        ...store,
        coordinate: (writes, claims) => Effect.tap(store.coordinate(writes, claims), views.await)
      }))
    )
    yield* cluster.start("store", database())
    const a = yield* cluster.start(
      "a",
      DurableActors.layer([Account]).pipe(Layer.provide(heldBack), Layer.provide(remote("a")))
    )
    yield* a.run(deposit)
    yield* Effect.andThen(views.close, Effect.sleep(1_000))
    yield* a.pause
    const b = yield* cluster.start("b", host("b", [Account]))
    // a call that b made before its claim would reach a, and bring it up to date
    yield* Effect.delay(b.run(deposit), 6_000)
    yield* a.resume
    const read = yield* Effect.forkChild(a.run(balance))
    yield* Effect.delay(views.open, 1_000)
    expect(yield* Fiber.join(read)).toBe(2)
  })
)

it.sim(
  "a dead owner is expelled, although calls to it ask for a view at each tick",
  { seeds: 2 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    yield* cluster.start("store", database())
    const a = yield* cluster.start("a", host("a", [Account]))
    yield* a.run(deposit)
    // the new process answers each call with Moved
    yield* a.restart({ layer: Layer.provide(DurableActors.layerCaller([Account]), remote("a")) })
    const b = yield* cluster.start("b", host("b", [Account]))
    expect(yield* b.run(balance)).toBe(1)
  })
)
