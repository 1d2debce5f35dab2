import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Choices from "synod/core/Choice"
import * as FaultInjection from "synod/network/FaultInjection"
import type * as Network from "synod/network/Network"
import type { MutualExclusionService } from "synod/services/lock/MutualExclusion"
import { MutualExclusion } from "synod/services/lock/MutualExclusion"
import type * as Storage from "synod/storage/Storage"
import { fileLayer, going, memoryGrounds, names, quiet } from "../../support.js"

type Ground = Context.Context<Network.Network | Storage.Storage>

const layers = {
  layerLamport: MutualExclusion.layerLamport,
  layerRicartAgrawala: MutualExclusion.layerRicartAgrawala,
  layerMaekawa: MutualExclusion.layerMaekawa,
  layerSuzukiKasami: MutualExclusion.layerSuzukiKasami
}

const start = (build: typeof MutualExclusion.layerLamport, node: string, ground: Ground) =>
  Effect.map(
    Layer.build(Layer.provide(build({ node, nodes: names }), Layer.succeedContext(ground))),
    (built) => Context.get(built, MutualExclusion)
  )

const faults = { loss: 0.1, duplication: 0.1, reordering: { probability: 0.1 } }

/** Counts the simultaneous holders, and records the tokens in order. */
class Room {
  readonly tokens: Array<number> = []
  private inside = 0
  most = 0

  readonly visit = (lock: MutualExclusionService, millis = 1) =>
    lock.withLock((token) =>
      Effect.acquireUseRelease(
        Effect.sync(() => {
          this.most = Math.max(this.most, ++this.inside)
          this.tokens.push(token)
          return token
        }),
        () => Effect.sleep(millis),
        () => Effect.sync(() => this.inside--)
      )
    )

  readonly expectOrder = (entries: number) => {
    expect(this.most).toBe(1)
    expect(this.tokens.length).toBe(entries)
    expect(this.tokens.every((token, i) => i === 0 || token > this.tokens[i - 1]!)).toBe(true)
  }
}

describe.each(Object.entries(layers))("%s", (_, layer) => {
  it.effect("law: one fiber of all nodes holds the lock, tokens grow, and every fiber gets it, with any faults of the network", () =>
    going(Effect.gen(function*() {
      const grounds = yield* memoryGrounds({ choice: Choices.random(1) })
      const locks = yield* Effect.forEach(names, (name) => start(layer, name, grounds[name]))
      yield* Context.get(grounds.a, FaultInjection.FaultInjection).setFaults(faults)
      const room = new Room()
      const visitors = locks.flatMap((lock) => [0, 1, 2].map(() => Effect.repeat(room.visit(lock), { times: 3 })))
      yield* Effect.all(visitors, { concurrency: "unbounded" })
      room.expectOrder(36)
      const { duplicated, lost, reordered } = yield* Context.get(grounds.a, FaultInjection.FaultInjection).stats
      expect(Math.min(duplicated, lost, reordered)).toBeGreaterThan(10)
    })))

  it.effect("law: a crash of a node's actor, at any moment, admits no second fiber, and blocks no fiber", () =>
    quiet(going(Effect.gen(function*() {
      const grounds = yield* memoryGrounds()
      const locks = yield* Effect.forEach(names, (name) => start(layer, name, grounds[name]))
      const room = new Room()
      const visitors = locks.flatMap((lock) => [0, 1].map(() => Effect.repeat(room.visit(lock, 15), { times: 3 })))
      const crashes = Effect.forEach(
        [0, 1, 2, 0, 1, 2, 0, 1, 2],
        (node) => Effect.andThen(Effect.sleep(35), locks[node]!.crash("a bug"))
      )
      yield* Effect.all([...visitors, crashes], { concurrency: "unbounded" })
      room.expectOrder(24)
    }))))

  it.effect("a node that stops while it holds the lock has released it after its restart, and later tokens are larger", () =>
    quiet(going(Effect.gen(function*() {
      const grounds = yield* memoryGrounds({}, fileLayer)
      const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
      const first = yield* Scope.provide(start(layer, "a", grounds.a), scope)
      const second = yield* start(layer, "b", grounds.b)
      yield* start(layer, "c", grounds.c)
      const entered = yield* Deferred.make<number>()
      yield* Effect.forkScoped(
        first.withLock((token) => Effect.andThen(Deferred.succeed(entered, token), Effect.never))
      )
      const old = yield* Deferred.await(entered)
      const waiting = yield* Effect.forkScoped(second.withLock(Effect.succeed))
      yield* Effect.sleep(1_000)
      expect(waiting.pollUnsafe()).toBeUndefined()
      yield* Scope.close(scope, Exit.void)
      expect(yield* Effect.flip(first.withLock(Effect.succeed))).toMatchObject({ _tag: "ExclusionStopped", node: "a" })
      yield* Effect.sleep(1_000)
      expect(waiting.pollUnsafe()).toBeUndefined()
      const again = yield* start(layer, "a", grounds.a)
      const next = yield* Fiber.join(waiting)
      expect(next).toBeGreaterThan(old)
      expect(yield* again.withLock(Effect.succeed)).toBeGreaterThan(next)
    }))))
})

describe("MutualExclusion", () => {
  const three = Effect.gen(function*() {
    const grounds = yield* memoryGrounds()
    const [a, b] = yield* Effect.forEach(names, (name) => start(layers.layerRicartAgrawala, name, grounds[name]))
    return { a: a!, b: b! }
  })

  it.effect("law: fibers of one node get the lock in the order of their requests", () =>
    going(Effect.gen(function*() {
      const { a } = yield* three
      const order: Array<number> = []
      const fibers = yield* Effect.forEach(
        [0, 1, 2, 3, 4],
        (i) => Effect.tap(Effect.forkChild(a.withLock(() => Effect.sync(() => order.push(i)))), Effect.yieldNow)
      )
      yield* Fiber.joinAll(fibers)
      expect(order).toEqual([0, 1, 2, 3, 4])
    })))

  it.effect("law: an interrupted fiber, waiting or holding the lock, blocks no other fiber", () =>
    going(Effect.gen(function*() {
      const { a, b } = yield* three
      const inside = yield* Effect.forkChild(Effect.scoped(Effect.andThen(a.acquire, Effect.never)))
      yield* Effect.sleep(100)
      const waiting = yield* Effect.forEach([a, b], (lock) => Effect.forkChild(lock.withLock(() => Effect.never)))
      yield* Effect.sleep(100)
      yield* Fiber.interruptAll(waiting)
      yield* Fiber.interrupt(inside)
      expect(yield* b.withLock(Effect.succeed)).toBeGreaterThan(1)
      expect(yield* a.withLock(Effect.succeed)).toBeGreaterThan(2)
    })))

  it.effect("law: an interrupt at any moment of the entry leaves the lock free", () =>
    going(Effect.gen(function*() {
      const { a, b } = yield* three
      for (let yields = 0; yields < 40; yields++) {
        const fiber = yield* Effect.forkChild(a.withLock(() => Effect.sleep(1)))
        for (let i = 0; i < yields; i++) yield* Effect.yieldNow
        yield* Fiber.interrupt(fiber)
      }
      expect(yield* b.withLock(Effect.succeed)).toBeGreaterThan(0)
    })))

  it.effect("leaves when the body fails, and fails with its error", () =>
    going(Effect.gen(function*() {
      const { a } = yield* three
      expect(yield* Effect.flip(a.withLock(() => Effect.fail("no")))).toBe("no")
      expect(yield* a.withLock(Effect.succeed)).toBeGreaterThan(0)
    })))

  it("refuses a node that is not among the nodes, and a node that is named twice", () => {
    expect(() => layers.layerLamport({ node: "x", nodes: ["a"] })).toThrow(
      "lamport-mutex: node \"x\" is not among nodes"
    )
    expect(() => layers.layerMaekawa({ node: "a", nodes: ["a", "a"] })).toThrow("maekawa: a node is listed twice")
  })
})
