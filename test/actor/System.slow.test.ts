/** The end of an actor system, and the names of its actors. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Scheduler from "effect/Scheduler"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Dispatcher from "synod/actor/Dispatcher"
import * as Mailbox from "synod/actor/Mailbox"
import * as NodeId from "synod/core/NodeId"
import { tracker } from "../supervisors.js"
import { Count, Do, failureOf, hold, isDone, local, pass, Say, scribe, settle } from "./instances.js"

class Hop extends Actor.Message("Hop", {}) {}
class Pause extends Actor.Message("Pause", {}) {}
class Ping extends Actor.Request("Ping", { success: Schema.Number }) {}

/** The TestClock brings a scheduler that gives each task a turn of the event loop. */
const withoutTestScheduler = Effect.provideService(
  Scheduler.Scheduler,
  Context.get(Context.empty(), Scheduler.Scheduler)
)

describe("closing the system", () => {
  it.effect("law 47: leaves no fiber, timer or listener, with 1,000 busy actors, in a limited number of event loop turns", () =>
    Effect.gen(function*() {
      const before = process.getActiveResourcesInfo()
      const track = tracker()
      const turns = yield* Effect.gen(function*() {
        const scope = yield* Scope.make()
        // on the real clock, a slow machine would need more turns
        let time = 0
        const dispatcher = Layer.succeed(Dispatcher.Dispatcher, { ...Dispatcher.eventLoop, now: () => time += 0.02 })
        const context = yield* Layer.buildWithScope(Layer.provide(ActorSystem.layerLocal(), dispatcher), scope)
        let released = 0
        const refs: Array<ActorRef.ActorRef<Hop | Pause | Ping>> = []
        const busy = Actor.make("busy", {
          messages: [Hop, Pause, Ping],
          initial: (self) => {
            self.timers.every("tick", "1 second", new Hop())
            return Effect.acquireRelease(Effect.succeed(0), () => Effect.sync(() => released++))
          }
        }).on((self) => ({
          Hop: (n) => {
            const next: ActorRef.ActorRef<Hop> = refs[(n * 7_919 + refs.length) % refs.length]!
            ActorRef.unsafeTell(next, new Hop())
            return n + 1
          },
          Pause: (n) => Effect.as(self.pipe(Effect.never, () => new Hop()), n),
          Ping: (n) => Actor.later(n)
        }))
        yield* Effect.gen(function*() {
          for (let i = 0; i < 1_000; i++) {
            refs.push(yield* ActorSystem.spawn(busy, { mailbox: Mailbox.bounded(64, "drop-oldest") }))
          }
          for (const ref of refs) {
            ActorRef.unsafeTell(ref, new Hop())
            ActorRef.unsafeTell(ref, new Pause())
          }
          for (const ref of refs.slice(0, 100)) yield* Effect.forkChild(Effect.exit(ActorRef.ask(ref, new Ping())))
          yield* settle
        }).pipe(Effect.provide(context))
        let turns = 0
        let counting = true
        const count = () => {
          turns++
          if (counting) setImmediate(count)
        }
        setImmediate(count)
        yield* Scope.close(scope, Exit.void)
        counting = false
        expect(released).toBe(1_000)
        const { stats } = yield* Effect.provide(ActorSystem.ActorSystem, context)
        expect(yield* stats).toMatchObject({ spawned: 1_000, ended: 1_000 })
        return turns
      }).pipe(Effect.withSupervisor(track), withoutTestScheduler)
      yield* settle
      yield* settle
      const left = process.getActiveResourcesInfo()
      expect([...track.fibers].length).toBe(0)
      expect(turns).toBeLessThan(60)
      // timers of the test runner may end meanwhile, but no new ones may appear
      for (const one of before) if (left.includes(one)) left.splice(left.indexOf(one), 1)
      expect(left).toEqual([])
    }))

  it.effect("law 47: a finalizer that spawns or tells is informed that the system closes", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const context = yield* Layer.buildWithScope(ActorSystem.layerLocal(), scope)
      const seen: Array<unknown> = []
      const behavior = scribe([], "a", {
        initial: (_, self) =>
          Effect.as(
            Effect.addFinalizer(() =>
              Effect.gen(function*() {
                seen.push(failureOf(yield* Effect.exit(self.spawn(scribe([], "child")))))
                seen.push(ActorRef.unsafeTell(self.ref, new Say({ word: "late" })))
              })
            ),
            0
          )
      })
      yield* Effect.provide(ActorSystem.spawn(behavior), context)
      yield* Scope.close(scope, Exit.void)
      expect(seen).toMatchObject([{ _tag: "SpawnError", reason: "SystemClosing" }, "terminated"])
      const late = yield* Effect.exit(Effect.provide(ActorSystem.spawn(behavior), context))
      expect(failureOf(late)).toMatchObject({ _tag: "SpawnError", reason: "SystemClosing" })
    }))

  it.effect("law 34, law 47: `within` limits the whole: what does not end is abandoned with a warning, and no ask stays open", () => {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => lines.push(String(message)))
    return Effect.gen(function*() {
      const scope = yield* Scope.make()
      const system = ActorSystem.layerLocal({ node: NodeId.make("n"), within: "3 seconds" })
      const context = yield* Layer.buildWithScope(system, scope)
      const hangs = { initial: () => Effect.as(Effect.addFinalizer(() => Effect.never), 0) }
      const spawn = (name: string) =>
        Effect.provide(ActorSystem.spawn(scribe([], name, hangs), { shutdown: "1 hour" }), context)
      const first = yield* spawn("first")
      yield* spawn("second")
      yield* ActorRef.tell(first, new Do({ step: () => Effect.never }))
      const asker = yield* Effect.forkChild(Effect.flip(ActorRef.ask(first, new Count(), { timeout: "1 day" })))
      yield* settle
      const closed = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* pass("2999 millis")
      expect(yield* isDone(closed)).toBe(false)
      yield* pass("1 millis")
      yield* Fiber.join(closed)
      expect(yield* Fiber.join(asker)).toMatchObject({ _tag: "ActorTerminated" })
      expect(lines).toEqual(["closing the actors of n did not end within 3000 ms"])
    }).pipe(Effect.provide(Logger.layer([logger], { mergeWithExisting: true })))
  })

  it.effect("names: used, empty and with a slash are rejected; a name is free after the termination", () =>
    Effect.gen(function*() {
      const spawn = (name: string) => Effect.exit(ActorSystem.spawn(scribe([], "a"), { name }))
      const first = yield* ActorSystem.spawn(scribe([], "a"), { name: "a" })
      expect(failureOf(yield* spawn("a"))).toMatchObject({ reason: "NameTaken", path: "/a" })
      expect(String(failureOf(yield* spawn("a")))).toContain("cannot start /a: NameTaken: another actor has this name")
      for (const name of ["", "a/b"]) expect(failureOf(yield* spawn(name))).toMatchObject({ reason: "InvalidName" })
      yield* ActorSystem.stop(first)
      const second = yield* spawn("a")
      expect(Exit.isSuccess(second) && second.value.address.path).toBe("/a")
      expect(Exit.isSuccess(second) && second.value.address.incarnation).not.toBe(first.address.incarnation)
    }).pipe(local))

  it.effect("a child cannot be spawned while its parent restarts", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const ref = yield* ActorSystem.spawn(scribe(journal, "a"))
      let outcome: unknown
      const step = new Do({
        step: (n, self) =>
          Effect.as(
            Effect.addFinalizer(() =>
              Effect.andThen(
                Effect.map(Effect.exit(self.spawn(scribe(journal, "late"))), (exit) => {
                  outcome = failureOf(exit)
                }),
                hold(journal, "x").pipe(Effect.scoped)
              )
            ),
            n
          )
      })
      yield* ActorRef.tell(ref, step)
      yield* settle
      yield* ActorSystem.stop(ref)
      expect(outcome).toMatchObject({ reason: "SystemClosing" })
      expect(journal).toEqual(["+a.1", "+x", "-x", "-a.1"])
    }).pipe(local))
})
