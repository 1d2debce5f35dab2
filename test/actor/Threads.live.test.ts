/** Actors on real worker threads. Each test tells a long story, because a thread takes long to start. */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as ActorThread from "synod/actor/ActorThread"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import { listen, local } from "./instances.js"
import { pair, reasonOf, sent, told } from "./remoteSupport.js"
import * as T from "./threads.fixture.mjs"

const { tell } = ActorRef
const { spawn, stop } = ActorSystem
type Ref = ActorRef.ActorRef<Actor.Tagged>
const ask = (ref: Ref, request: Actor.Tagged) => ActorRef.ask(ref, request as never, { timeout: "2 minutes" })
const where = (ref: Ref): Effect.Effect<{ thread: number; sum: number; self: Ref }, unknown> => ask(ref, new T.Where())
const quietly = Effect.provideService(References.MinimumLogLevel, "None")
const until = (holds: () => boolean) =>
  Effect.repeat(Effect.sync(holds), { until: Boolean, schedule: Schedule.spaced(2) })

const listener = (events: Array<string>) =>
  Actor.make("listener", { messages: [T.Event], initial: () => 0 }).on({
    Event: (n, { text }) => (events.push(text), n)
  })

describe("law 68: an actor on a thread", () => {
  it.live("works in a pool, with the other threads and for other nodes", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair({ serialise: true })
      const pool = yield* Effect.provideService(
        Router.pool(T.Worker, { size: 2, strategy: "round-robin" }),
        ActorSystem.ActorSystem,
        here
      )
      const far = sent(pool, there)
      for (let n = 1; n <= 100; n++) yield* tell(far, new T.Add({ n: n % 2 }))
      const [one, two] = [yield* where(far), yield* where(far)]
      expect([one.sum, two.sum, new Set([0, one.thread, two.thread]).size]).toEqual([50, 0, 3])
      expect((yield* where(two.self)).thread).toBe(two.thread)
      expect(yield* Effect.flip(ask(far, new T.Refuse()))).toBe("no")
      expect(yield* Stream.runSum(ActorRef.stream(far, new T.Numbers()))).toBe(20_100)

      const later = yield* Effect.forkChild(ask(one.self, new T.Later()))
      yield* Effect.delay(tell(one.self, new T.Open()), 1)
      expect(yield* Fiber.join(later)).toBe("opened")

      const events: Array<string> = []
      const last = yield* here.spawn(listener(events))
      yield* tell(one.self, new T.Pass({ route: [two.self, one.self, last] }))
      yield* until(() => events.length > 0)
      yield* tell(one.self, new T.Pass({ route: [yield* there.spawn(listener(events))] }))
      yield* until(() => events.length > 1)

      yield* tell(one.self, new T.Report({ to: last }))
      yield* where(one.self)
      yield* here.stop(pool, { within: "1 minute" })
      yield* until(() => events.length === 4)
      expect(events).toEqual(["passed", "passed", "stopping Stopped", "released"])
    }))

  it.live("restarts on a new thread with its mailbox, however the old one ended", () =>
    Effect.gen(function*() {
      const events = yield* listen((system) => system.events)
      const ref = yield* spawn(T.Worker, { supervision: Supervision.restart({ intensity: 2, period: "1 hour" }) })
      const dying = yield* Effect.forkChild(Effect.exit(ask(ref, new T.Die())))
      yield* Effect.delay(tell(ref, new T.Add({ n: 5 })), 1)
      expect(told(yield* Fiber.join(dying))).toBe(
        "! ActorTerminated Failed Error: the thread of worker exited with code 7"
      )
      const second = yield* where(ref)
      expect([second.sum, second.self === ref]).toEqual([5, true])
      yield* tell(ref, new T.End({ by: "uncaught" }))
      yield* until(() => events.length === 3)
      expect((yield* where(ref)).thread).not.toBe(second.thread)
      const heard: Array<string> = []
      yield* tell(ref, new T.Report({ to: yield* spawn(listener(heard)) }))
      yield* tell(ref, new T.End({ by: "timer" }))
      expect(reasonOf((yield* ActorSystem.await(ref)).reason)).toBe("Failed TypeError: thrown")
      expect(String(Cause.squash(events[2]!.cause!))).toBe("Error: uncaught")
      yield* until(() => heard.length === 2)
      expect(heard).toEqual(["stopping Failed", "released"])
    }).pipe(local, quietly))

  it.live("resumes with its state, and is terminated if a handler outlasts a stop", () =>
    Effect.gen(function*() {
      const letters = yield* listen((system) => system.deadLetters)
      const ref = yield* spawn(T.Worker, { supervision: Supervision.resume })
      for (const message of [new T.Add({ n: 1 }), new T.End({ by: "throw" }), new T.Add({ n: 2 })]) {
        yield* tell(ref, message)
      }
      expect((yield* where(ref)).sum).toBe(3)
      expect(letters).toMatchObject([{ to: ref.address, reason: "poison" }])
      const endless = yield* Effect.forkChild(Effect.flip(ask(ref, new T.Spin({ millis: 1e9 }))))
      yield* Effect.delay(stop(ref, { within: 10 }), 10)
      expect(yield* Fiber.join(endless)).toMatchObject({ address: ref.address, reason: { _tag: "Stopped" } })
    }).pipe(local, quietly))

  it.live("can stop itself", () =>
    Effect.gen(function*() {
      const ref = yield* spawn(T.Worker)
      yield* tell(ref, new T.End({ by: "stop" }))
      expect((yield* ActorSystem.await(ref)).reason).toEqual({ _tag: "Stopped" })
    }).pipe(local))

  it.live("does not start if `initial` fails or its module is wrong, and says why", () =>
    Effect.gen(function*() {
      const why = (behavior: Actor.Behavior<never, never, never>) =>
        Effect.map(Effect.flip(spawn(behavior)), ({ message }) => message)
      expect(yield* why(T.Broken)).toMatch(/StartFailed: no database$/)
      const at = (file: string) => ActorThread.make(new URL(file, import.meta.url), listener([]))
      expect(yield* why(at("./missing.mjs"))).toContain("Cannot find module")
      expect(yield* why(at("../../build/src/core/NodeId.js"))).toContain("call ActorThread.make?")
      expect(() => ActorThread.make("./worker.js", listener([]))).toThrow("import.meta.url")
    }).pipe(local))
})
