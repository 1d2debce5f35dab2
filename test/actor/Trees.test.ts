/** Trees of supervisors: nested groups, pools below actors, and escalation up to the program. */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import type { Scope } from "effect/Scope"
import { ActorFailed } from "synod/actor/ActorError"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import { Count, crash, Do, isDone, local, type Options, pass, type Ref, Say, scribe, settle } from "./instances.js"

const { ask, tell } = ActorRef
const stats = Effect.flatMap(ActorSystem.ActorSystem, (system) => system.stats)
const living = Effect.map(stats, ({ ended, spawned }) => spawned - ended)
const crashes = (ref: Ref, times = 1) => Effect.replicateEffect(Effect.andThen(tell(ref, crash()), settle), times)

/** The tree a, (b, c), d. The inner group gives up at its second crash. */
const treeOf = (journal: Array<string>, strategy: Supervision.Strategy, options: {
  readonly intensity?: number
  readonly backoff?: Supervision.Backoff
  readonly c?: Options
} = {}) =>
  Supervision.group({
    ...options,
    strategy,
    children: [
      { id: "a", behavior: scribe(journal, "a") },
      {
        id: "inner",
        behavior: Supervision.group({
          strategy: "one-for-one",
          intensity: 1,
          children: [
            { id: "b", behavior: scribe(journal, "b") },
            { id: "c", behavior: scribe(journal, "c", options.c) }
          ]
        })
      },
      { id: "d", behavior: scribe(journal, "d") }
    ]
  })

describe("law 74: a nested group", () => {
  it.effect("starts in order, stops in reverse order, and keeps its refs and mailboxes at a restart", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const tree = treeOf(journal, "one-for-all", { backoff: Schedule.spaced(1_000) })
      const { children, ref } = yield* ActorSystem.spawnGroup(tree, { name: "app" })
      const { c } = children.inner.children
      expect([c.address.path, ...journal.splice(0)]).toEqual(["/app/inner/c", "+a.1", "+b.1", "+c.1", "+d.1"])
      yield* crashes(children.d)
      yield* tell(c, new Say({ word: "kept" }))
      expect(journal.splice(0)).toEqual(["-d.1", "-c.1", "-b.1", "-a.1"])
      yield* pass(1_000)
      expect(journal.splice(0).filter((line) => line !== "c.2:kept")).toEqual(["+a.2", "+b.2", "+c.2", "+d.2"])
      expect(yield* ask(c, new Count())).toBe(1)
      yield* ActorSystem.stop(ref)
      expect([...journal, yield* living]).toEqual(["-d.2", "-c.2", "-b.2", "-a.2", 0])
    }).pipe(local))

  it.effect("may be a pool or a router, and a child gets the refs of its earlier siblings", () =>
    Effect.gen(function*() {
      const key = Receptionist.key("front", scribe([], "front"))
      const frontOf = (pool: Ref) =>
        scribe([], "front", {
          initial: () => Effect.orDie(Effect.andThen(tell(pool, new Say({ word: "" })), ask(pool, new Count())))
        })
      const { children } = yield* ActorSystem.spawnGroup(
        Supervision.group({
          strategy: "one-for-all",
          children: [
            { id: "pool", behavior: Router.poolOf(scribe([], "worker"), { size: 1, strategy: "round-robin" }) },
            { id: "fronts", behavior: Router.groupOf(key, { strategy: "round-robin" }) }
          ]
        }).add(({ pool }) => ({ id: "front", behavior: frontOf(pool) }))
      )
      yield* Receptionist.register(key, children.front)
      yield* crashes(children.fronts)
      expect([yield* ask(children.fronts, new Count()), yield* ask(children.pool, new Count())]).toEqual([1, 1])
    }).pipe(local))

  it.effect("ends during a restart if its root is stopped", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const { children, ref } = yield* ActorSystem.spawnGroup(
        treeOf(journal, "one-for-all", { backoff: Schedule.spaced("1 hour") })
      )
      yield* crashes(children.a)
      yield* ActorSystem.stop(ref)
      expect([journal.length, yield* living]).toEqual([8, 0])
    }).pipe(local))
})

it.effect("law 31: a stop during a restart waits for the finalizers that the restart has begun", () =>
  Effect.gen(function*() {
    const initial = () => Effect.as(Effect.addFinalizer(() => Effect.sleep(1_000)), 0)
    const ref = yield* ActorSystem.spawn(scribe([], "a", { initial }), { supervision: Supervision.restart() })
    const { children } = yield* ActorSystem.spawnGroup(treeOf([], "one-for-all", { c: { initial } }))
    yield* Effect.all([crashes(ref), crashes(children.a)])
    const stops = yield* Effect.forEach([ref, children.inner.ref], (ref) => Effect.forkChild(ActorSystem.stop(ref)))
    yield* pass(999)
    expect(yield* Effect.forEach(stops, isDone)).toEqual([false, false])
    yield* pass(1)
    expect(yield* Effect.forEach(stops, isDone)).toEqual([true, true])
  }).pipe(local))

describe("law 75: a group that gives up", () => {
  const restarts = {
    "one-for-one": ["-c.1", "-b.2", "+b.3", "+c.2"],
    "rest-for-one": ["-d.1", "-c.1", "-b.2", "+b.3", "+c.2", "+d.2"]
  }
  it.effect.each(["one-for-one", "rest-for-one"] as const)(
    "is a crash in a %s group, and begins with a new limit",
    (strategy) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const { children } = yield* ActorSystem.spawnGroup(treeOf(journal, strategy))
        const { b } = children.inner.children
        yield* crashes(b)
        journal.length = 0
        yield* crashes(b)
        expect(journal.splice(0)).toEqual(restarts[strategy])
        yield* crashes(b)
        expect([...journal, (yield* stats).crashes]).toEqual(["-b.3", "+b.4", 4])
      }).pipe(local)
  )

  it.effect("has also crashed if an `initial` fails while it is restarted", () =>
    Effect.gen(function*() {
      const c: Options = { initial: (instance) => instance === 1 ? Effect.succeed(0) : Effect.fail("no disk") }
      const { children, ref } = yield* ActorSystem.spawnGroup(treeOf([], "one-for-all", { c }), { name: "app" })
      yield* tell(children.a, crash())
      const error = yield* Effect.flip(ActorSystem.join(ref))
      expect([error.message, yield* living]).toEqual(["/app has failed: /app/inner has failed: no disk", 0])
    }).pipe(local))

  it.effect("during its first start fails the spawn", () =>
    Effect.gen(function*() {
      const slow = (first: Ref) => scribe([], "b", { initial: () => Effect.as(crashes(first), 0) })
      const group = Supervision.group({
        strategy: "one-for-one",
        intensity: 0,
        children: [{ id: "a", behavior: scribe([], "a") }]
      }).add(({ a }) => ({ id: "b", behavior: slow(a) }))
      expect(yield* Effect.flip(ActorSystem.spawnGroup(group))).toMatchObject({ reason: "StartFailed" })
      expect(yield* living).toBe(0)
    }).pipe(local))

  const programs = {
    "in the program": <E>(start: Effect.Effect<unknown, E, ActorSystem.ActorSystem | Scope>) =>
      local(Effect.scoped(Effect.andThen(start, Effect.never))),
    "in a layer": <E>(start: Effect.Effect<unknown, E, ActorSystem.ActorSystem | Scope>) =>
      Layer.launch(Layer.provide(Layer.effectDiscard(start), ActorSystem.layerLocal()))
  }
  it.effect.each(Object.entries(programs))(
    "ends the program if it is supervised %s",
    ([, run]) =>
      Effect.gen(function*() {
        const supervised = ActorSystem.supervise(treeOf([], "one-for-one", { intensity: 0 }), { name: "app" })
        const exit = yield* Fiber.await(
          yield* Effect.forkChild(run(Effect.tap(supervised, ({ children }) => tell(children.a, crash()))))
        )
        const error = Exit.isFailure(exit) && Cause.squash(exit.cause)
        expect(error).toBeInstanceOf(ActorFailed)
        expect(error).toMatchObject({ address: { path: "/app" }, cause: { message: "boom" } })
      })
  )
})

describe("a pool that an actor starts", () => {
  const start = (journal: Array<string>, supervision: Supervision.Supervision) =>
    Effect.gen(function*() {
      const system = yield* ActorSystem.ActorSystem
      const pools: Array<Ref> = []
      const pool = Router.pool(scribe(journal, "worker"), { size: 1, strategy: "round-robin", intensity: 0 })
      const initial = () =>
        Effect.map(pool, (ref) => pools.push(ref)).pipe(
          Effect.provideService(ActorSystem.ActorSystem, system),
          Effect.orDie
        )
      return { pools, owner: yield* system.spawn(scribe(journal, "owner", { initial }), { supervision }) }
    })

  it.effect("law 76: ends with each instance of that actor", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const { owner } = yield* start(journal, Supervision.restart())
      yield* crashes(owner)
      expect(journal.slice(2)).toEqual(["-worker.1", "-owner.1", "+owner.2", "+worker.2"])
      yield* ActorSystem.stop(owner)
      expect(yield* living).toBe(0)
    }).pipe(local))

  it.effect("law 75: crashes that actor before its waiting messages, and its supervision decides", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const { owner, pools } = yield* start(journal, Supervision.restart({ intensity: 1 }))
      yield* tell(owner, new Do({ step: (n) => Effect.as(crashes(pools[0]!), n) }))
      yield* tell(owner, new Say({ word: "next" }))
      yield* ask(owner, new Count())
      expect(journal.slice(2)).toEqual(["-worker.1", "-owner.1", "+owner.2", "+worker.2", "owner.2:next"])
      yield* tell(pools[1]!, crash())
      expect((yield* Effect.flip(ActorSystem.join(owner))).cause).toMatchObject({ address: pools[1]!.address })
    }).pipe(local))

  it.effect("law 75: interrupts a handler that still runs after `shutdown`", () =>
    Effect.gen(function*() {
      const { owner, pools } = yield* start([], Supervision.restart())
      yield* tell(owner, new Do({ step: () => Effect.never }))
      yield* crashes(pools[0]!)
      yield* pass(4_999)
      expect(pools.length).toBe(1)
      yield* pass(1)
      expect(pools.length).toBe(2)
    }).pipe(local))
})

it.effect("law 19: a pool counts the crashes of each routee", () =>
  Effect.gen(function*() {
    const pool = yield* Router.pool(scribe([], "worker"), { size: 4, strategy: "round-robin", intensity: 1 })
    const end = yield* Effect.forkChild(ActorSystem.await(pool))
    yield* crashes(pool, 4)
    expect(yield* isDone(end)).toBe(false)
    yield* crashes(pool)
    expect(yield* isDone(end)).toBe(true)
  }).pipe(local))

it.effect("`spawnScoped` and `supervise` stop their actors with the Scope, and `join` then succeeds", () =>
  Effect.gen(function*() {
    const [actor, tree] = yield* Effect.scoped(
      Effect.all([ActorSystem.spawnScoped(scribe([], "a")), ActorSystem.supervise(treeOf([], "one-for-one"))])
    )
    expect(yield* living).toBe(0)
    yield* Effect.all([ActorSystem.join(actor), ActorSystem.join(tree.ref)])
  }).pipe(local))
