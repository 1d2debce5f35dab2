/** No restart and no stop waits for an actor that is waiting for it. Nothing moves the clock in these tests. */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import { Count, crash, Do, isDone, local, type Options, type Ref, Say, scribe, settle } from "./instances.js"

const { ask, tell } = ActorRef
const doing = (effect: Effect.Effect<unknown>) => new Do({ step: (n) => Effect.as(effect, n) })
const crashSoon = doing(Effect.andThen(settle, Effect.die("broken")))

/** Asks an actor, and records the outcome. */
const asking = (outcomes: Array<string>, ref: Ref) =>
  Effect.match(ask(ref, new Count()), {
    onSuccess: () => void outcomes.push("answered"),
    onFailure: ({ _tag, mayHaveRun }) => void outcomes.push(`${_tag} ${mayHaveRun}`)
  })
const refused = "ActorTerminated false"

const expectPrompt = <E, R>(effect: Effect.Effect<unknown, E, R>) =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(effect)
    for (let round = 0; round < 20 && !(yield* isDone(fiber)); round++) yield* settle
    expect(fiber.pollUnsafe()?._tag).toBe("Success")
  })

/** A store, and an actor that has to end before the store restarts. */
const stages = {
  "a sibling": (options: Options = {}) =>
    Effect.map(
      ActorSystem.spawnGroup(Supervision.group({
        strategy: "rest-for-one",
        children: [
          { id: "store", behavior: scribe([], "store"), mailbox: Mailbox.bounded(2) },
          { id: "reader", behavior: scribe([], "reader", options) }
        ]
      })),
      ({ children }) => children
    ),
  "a routee of an elder group": (options: Options = {}) => {
    const pool = Router.poolOf(scribe([], "reader", options), { size: 1, strategy: "round-robin" })
    const inner = Supervision.group({ strategy: "one-for-one", children: [{ id: "pool", behavior: pool }] })
    return Effect.map(
      ActorSystem.spawnGroup(Supervision.group({
        strategy: "one-for-all",
        children: [
          { id: "inner", behavior: inner },
          { id: "store", behavior: scribe([], "store"), mailbox: Mailbox.bounded(2) }
        ]
      })),
      ({ children }) => ({ store: children.store, reader: children.inner.children.pool })
    )
  },
  "a grandchild": (options: Options = {}) =>
    Effect.gen(function*() {
      const readers: Array<Ref> = []
      const child = scribe([], "child", {
        initial: (_, self) =>
          Effect.orDie(Effect.map(self.spawn(scribe([], "reader", options)), (r) => readers.push(r)))
      })
      const parent = scribe([], "store", { initial: (_, self) => Effect.as(Effect.orDie(self.spawn(child)), 0) })
      const store = yield* ActorSystem.spawn(parent, {
        supervision: Supervision.restart(),
        mailbox: Mailbox.bounded(2)
      })
      return { store, reader: readers[0]! }
    })
}

describe.each(Object.entries(stages))("law 77: a restart does not wait for %s", (_, stage) => {
  type Wait = (outcomes: Array<string>, store: Ref, outsider: Ref) => Effect.Effect<unknown>
  const waits: Record<string, Wait> = {
    "asks": asking,
    "asks after the crash": (outcomes, store) => Effect.andThen(Effect.all([settle, settle]), asking(outcomes, store)),
    "asks in a fork": (outcomes, store) => Effect.timeoutOption(asking(outcomes, store), "1 hour"),
    "waits for an outsider that asks": (outcomes, store, outsider) =>
      Effect.andThen(tell(outsider, doing(asking(outcomes, store))), Effect.orDie(ask(outsider, new Count())))
  }

  it.effect.each(Object.entries(waits))("that %s", ([, wait]) =>
    Effect.gen(function*() {
      const outcomes: Array<string> = []
      const { reader, store } = yield* stage()
      const outsider = yield* ActorSystem.spawn(scribe([], "outsider"))
      yield* tell(store, crashSoon)
      yield* tell(reader, doing(wait(outcomes, store, outsider)))
      yield* expectPrompt(Effect.andThen(Effect.all([settle, settle]), ask(store, new Count())))
      expect(outcomes).toEqual([refused])
    }).pipe(local))

  it.effect("whose finalizer asks, and other askers get their answers", () =>
    Effect.gen(function*() {
      const outcomes: Array<string> = []
      const { reader, store } = yield* stage()
      const outsider = yield* ActorSystem.spawn(scribe([], "outsider"))
      yield* tell(reader, new Do({ step: (n) => Effect.as(Effect.addFinalizer(() => asking(outcomes, store)), n) }))
      yield* tell(store, crashSoon)
      yield* tell(outsider, doing(asking(outcomes, store)))
      yield* expectPrompt(ask(outsider, new Count()))
      expect(outcomes).toEqual([refused, "answered"])
    }).pipe(local))

  it.effect("that waits for room, and no message is lost", () =>
    Effect.gen(function*() {
      const { reader, store } = yield* stage()
      yield* tell(store, crashSoon)
      yield* tell(reader, doing(Effect.replicateEffect(tell(store, new Say({ word: "" })), 5)))
      yield* Effect.replicateEffect(settle, 3)
      expect(yield* ask(store, new Count())).toBe(5)
    }).pipe(local))

  it.effect("that awaits the crashed actor", () =>
    Effect.gen(function*() {
      const { reader, store } = yield* stage()
      const system = yield* ActorSystem.ActorSystem
      yield* tell(store, crashSoon)
      yield* tell(reader, doing(system.await(store)))
      yield* expectPrompt(ask(store, new Count()))
    }).pipe(local))
})

describe("law 77", () => {
  it.effect("a restart does not wait for an `initial` that asks a later sibling, but its pipe is answered", () =>
    Effect.gen(function*() {
      const outcomes: Array<string> = []
      const later: Array<Ref> = []
      const initial: Options["initial"] = (_, self) =>
        later.length === 0 ? Effect.succeed(0) : Effect.as(
          Effect.andThen(
            self.pipe(asking(outcomes, later[0]!), () => new Say({ word: "" })),
            asking(outcomes, later[0]!)
          ),
          0
        )
      const { children } = yield* ActorSystem.spawnGroup(Supervision.group({
        strategy: "one-for-all",
        children: [{ id: "a", behavior: scribe([], "a", { initial }) }, { id: "b", behavior: scribe([], "b") }]
      }))
      later.push(children.b)
      yield* Effect.andThen(tell(children.b, crash()), Effect.all([settle, settle]))
      expect(outcomes).toEqual([refused, "answered"])
    }).pipe(local))

  it.effect.each(["handler", "stopping"] as const)(
    "a stop does not wait for a %s that asks the stopper",
    (place) =>
      Effect.gen(function*() {
        const outcomes: Array<string> = []
        const system = yield* ActorSystem.ActorSystem
        const boss = yield* system.spawn(scribe([], "boss"))
        const worker = yield* system.spawn(
          scribe([], "worker", place === "stopping" ? { stopping: () => asking(outcomes, boss) } : {})
        )
        yield* tell(boss, doing(Effect.andThen(settle, system.stop(worker))))
        if (place === "handler") yield* tell(worker, doing(asking(outcomes, boss)))
        yield* expectPrompt(system.await(worker))
        expect(outcomes).toEqual([refused])
      }).pipe(local)
  )

  it.effect.each(["itself", "its group"] as const)(
    "an actor stops %s at once, and cannot await it",
    (whom) =>
      Effect.gen(function*() {
        const system = yield* ActorSystem.ActorSystem
        const defects: Array<unknown> = []
        const end = Effect.suspend((): Effect.Effect<void> =>
          Effect.andThen(system.stop(target), system.await(target)).pipe(
            Effect.catchCause((cause) => Effect.sync(() => defects.push(Cause.squash(cause)))),
            Effect.asVoid
          )
        )
        const { children, ref } = yield* system.spawnGroup(Supervision.group({
          strategy: "one-for-one",
          children: [{ id: "a", behavior: scribe([], "a", { stopping: () => end }) }]
        }))
        const target: ActorRef.ActorRef<never> = whom === "itself" ? children.a : ref
        yield* tell(children.a, doing(end))
        yield* expectPrompt(system.await(target))
        expect(defects).toMatchObject([{ _tag: "AskCycle" }, { _tag: "AskCycle" }])
      }).pipe(local)
  )

  it.effect("a failed start does not wait for a finalizer that asks the spawner", () =>
    Effect.gen(function*() {
      const outcomes: Array<string> = []
      const parent = yield* ActorSystem.spawn(scribe([], "parent"))
      const child = scribe([], "child", {
        initial: () => Effect.andThen(Effect.addFinalizer(() => asking(outcomes, parent)), Effect.fail("no"))
      })
      yield* tell(parent, new Do({ step: (n, self) => Effect.as(Effect.ignore(self.spawn(child)), n) }))
      yield* expectPrompt(ask(parent, new Count()))
      expect(outcomes).toEqual([refused])
    }).pipe(local))

  it.effect("a sibling that has begun again waits for a later one as usual", () =>
    Effect.gen(function*() {
      const outcomes: Array<string> = []
      const { children } = yield* ActorSystem.spawnGroup(Supervision.group({
        strategy: "one-for-all",
        children: [{ id: "a", behavior: scribe([], "a") }, { id: "b", behavior: scribe([], "b") }]
      }))
      yield* Effect.all([tell(children.a, crash()), tell(children.a, doing(asking(outcomes, children.b)))])
      yield* expectPrompt(ask(children.a, new Count()))
      expect(outcomes).toEqual(["answered"])
    }).pipe(local))

  it.effect("two actors that stop each other both end", () =>
    Effect.gen(function*() {
      const system = yield* ActorSystem.ActorSystem
      const [a, b] = yield* Effect.all([system.spawn(scribe([], "a")), system.spawn(scribe([], "b"))])
      yield* tell(a, doing(Effect.andThen(settle, system.stop(b))))
      yield* tell(b, doing(Effect.andThen(settle, system.stop(a))))
      yield* expectPrompt(Effect.all([system.await(a), system.await(b)]))
    }).pipe(local))
})
