/** What a run does must not depend on when its scheduler lets the fibers of the body run. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer } from "effect"
import { withFiber } from "synod/actor/internal/fiber"
import { ActorStore, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as DurableActorTest from "synod/lab/testing/DurableActorTest"
import { range } from "../actors/stage.js"
import { body, finish, interrupt, signal, start, stateOf, story, wait } from "./office.js"

const yields = (count) => Effect.forEach(range(count), () => Effect.yieldNow, { discard: true })

/** Computes until the present turn of the fiber has had this number of operations. */
const computeUntil = (count) => withFiber((fiber) => fiber.currentOpCount < count ? computeUntil(count) : Effect.void)

// The driver acts although the body is ready after 256 of its turns, and Effect ends a turn after 2,048 operations.
it.effect("a sleep ends wherever Effect cuts the turn in which it begins, after a long computation", () => {
  const ids = range(8).flatMap((i) => range(12).map((j) => `${250 + i} ${2_044 - 3 * j}`))
  const job = body(function*(id) {
    const [turns, operations] = id.split(" ").map(Number)
    yield* yields(turns)
    yield* computeUntil(operations)
    yield* Effect.sleep("90 seconds")
    return id
  })
  const node = Layer.provide(DurableActors.layer([ActorWorkflows.engine()]), ActorStore.layerMemory)
  return Effect.gen(function*() {
    yield* Effect.forEach(ids, (id) => start(id))
    yield* DurableActorTest.advance("5 minutes")
    const states = yield* Effect.forEach(ids, (id) => stateOf(id))
    expect(ids.filter((_, i) => states[i].status !== "succeeded")).toEqual([])
  }).pipe(Effect.provide(Layer.provideMerge(job, node)))
}, 120_000)

it.effect("a sleep leaves no wait behind, wherever Effect cuts the turn before its interruption", () => {
  const ids = range(100).map((i) => `${2_047 - i}`)
  const gate = Latch.makeUnsafe()
  const job = body(function*(id) {
    const sleeper = yield* Effect.forkChild(Effect.andThen(computeUntil(Number(id)), Effect.sleep("2 seconds")))
    yield* Effect.yieldNow
    yield* Fiber.interrupt(sleeper)
    yield* gate.await
    return id
  })
  const node = Layer.provide(DurableActors.layer([ActorWorkflows.engine()]), ActorStore.layerMemory)
  return Effect.gen(function*() {
    yield* Effect.forEach(ids, (id) => start(id))
    yield* DurableActorTest.advance("5 minutes")
    yield* gate.open
    yield* DurableActorTest.advance("1 minute")
    const states = yield* Effect.forEach(ids, (id) => stateOf(id))
    expect(ids.filter((_, i) => states[i].status !== "succeeded")).toEqual([])
  }).pipe(Effect.provide(Layer.provideMerge(job, node)))
}, 120_000)

story("a result has had its consequences before the next one, however slow the body is", function*({ host }) {
  const orders = []
  const a = yield* host(
    "a",
    body(function*() {
      const order = []
      const note = (name) => Effect.sync(() => order.push(name))
      yield* wait("go")
      yield* Effect.all([
        Effect.all([wait("first"), yields(8), note("first")]),
        Effect.all([wait("second"), note("second")])
      ], { concurrency: 2 })
      orders.push(order.join())
      return yield* wait("end")
    })
  )
  yield* a.run(Effect.all([start(), signal("first"), signal("second"), signal("go")]))
  yield* Effect.delay(a.run(signal("end")), "1 minute")
  yield* a.run(finish())
  expect(orders).toEqual(["first,second", "first,second"])
}, { seeds: 30 })

story("a finalizer that fails at an interruption is logged", function*({ host, logged }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* Effect.ensuring(wait("never"), Effect.die("no ledger"))
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 500)
  yield* a.run(finish())
  expect(logged(/a finalizer of .*no ledger/)).toHaveLength(1)
}, { crashes: true, seeds: 20 })
