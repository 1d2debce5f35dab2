import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { Timers } from "synod/actor/Self"
import * as Supervision from "synod/actor/Supervision"
import { type Machine, machine } from "../time/machine.js"
import { settle } from "./support.js"

const hour = 3_600_000

class Question extends Actor.Request("Question", { success: Schema.Int }) {}
class Tick extends Actor.Message("Tick") {}
class Crash extends Actor.Message("Crash") {}

/** A system with its own clock. */
const on = <A, E>(
  use: (machine: Machine) => Effect.Effect<A, E, ActorSystem.ActorSystem | Scope.Scope>
): Effect.Effect<A, E, Scope.Scope> =>
  Effect.suspend(() => {
    const made = machine()
    return Effect.provideService(Effect.provide(use(made), ActorSystem.layerLocal()), Clock.Clock, made.clock)
  })

const Silent = Actor.make("Silent", { messages: [Question], initial: () => 0 }).on({
  Question: (state) => Actor.later(state)
})

const Fragile = Actor.make("Fragile", { messages: [Crash], initial: () => 0 }).on({
  Crash: (): number => {
    throw new Error("crashed")
  }
})

/** An actor that counts the ticks of the given timers. */
const ticking = (arm: (timers: Timers<Tick>) => void) => {
  const ticks = { count: 0 }
  const behavior = Actor.make("Ticking", {
    messages: [Tick],
    initial: (self) => {
      arm(self.timers)
      return 0
    }
  }).on({
    Tick: (state) => {
      ticks.count++
      return state
    }
  })
  return { behavior, ticks }
}

describe("durations of actors", () => {
  for (const [way, shift] of [["back", -hour], ["forward", hour]] as const) {
    it.effect(`an ask ends after its timeout if the clock is set ${way} meanwhile, and so does the next one`, () =>
      on(({ pass, setForward }) =>
        Effect.gen(function*() {
          const silent = yield* ActorSystem.spawn(Silent)
          const ask = Effect.forkChild(Effect.flip(ActorRef.ask(silent, new Question(), { timeout: "1 second" })))
          const before = yield* ask
          yield* pass(500)
          yield* setForward(shift)
          const after = yield* ask
          yield* pass(499)
          expect([before.pollUnsafe(), after.pollUnsafe()]).toEqual([undefined, undefined])
          yield* pass(1)
          expect((yield* Fiber.join(before))._tag).toBe("AskTimeout")
          yield* pass(499)
          expect(after.pollUnsafe()).toBe(undefined)
          yield* pass(1)
          expect((yield* Fiber.join(after))._tag).toBe("AskTimeout")
        })
      ))
  }

  it.effect("too many crashes within the period stop an actor, whatever the clock is set to in between", () =>
    on(({ pass, setForward }) =>
      Effect.gen(function*() {
        const supervision = Supervision.restart({ intensity: 2, period: "5 seconds" })
        const fragile = yield* ActorSystem.spawn(Fragile, { supervision })
        const end = yield* Effect.forkChild(ActorSystem.await(fragile))
        // slowly, so that there are never three crashes in a period
        for (let crash = 0; crash < 5; crash++) {
          yield* ActorRef.tell(fragile, new Crash())
          yield* pass("3 seconds")
          yield* setForward(-hour)
        }
        expect(end.pollUnsafe()).toBe(undefined)
        yield* pass("1 minute")
        for (let crash = 0; crash < 3; crash++) {
          expect(end.pollUnsafe()).toBe(undefined)
          yield* ActorRef.tell(fragile, new Crash())
          yield* settle
          yield* setForward(hour)
        }
        expect((yield* Fiber.join(end)).reason._tag).toBe("Failed")
      })
    ))

  it.effect("a timer with an interval of a month fires every month", () =>
    on(({ pass }) =>
      Effect.gen(function*() {
        const once = ticking((timers) => timers.once("bill", "30 days", new Tick()))
        const every = ticking((timers) => timers.every("bill", "30 days", new Tick()))
        const schedule = ticking((timers) => timers.every("bill", Schedule.spaced("60 days"), new Tick()))
        const all = [once, every, schedule]
        for (const { behavior } of all) yield* ActorSystem.spawn(behavior)
        const counts = () => all.map(({ ticks }) => ticks.count)
        yield* pass("29 days")
        expect(counts()).toEqual([0, 0, 0])
        yield* pass("1 days")
        expect(counts()).toEqual([1, 1, 0])
        yield* pass("60 days")
        expect(counts()).toEqual([1, 3, 1])
      })
    ))

  it.effect("an ask with a timeout of a month ends after a month, one with an infinite timeout does not end, and one with timeout 0 ends immediately", () =>
    on(({ pass }) =>
      Effect.gen(function*() {
        const silent = yield* ActorSystem.spawn(Silent)
        const ask = (timeout: number) =>
          Effect.forkChild(Effect.flip(ActorRef.ask(silent, new Question(), { timeout })))
        const [month, endless, ...short] = yield* Effect.all([30 * 24 * hour, Infinity, 0, -1, NaN].map(ask))
        yield* pass(1)
        for (const ended of short) expect((yield* Fiber.join(ended))._tag).toBe("AskTimeout")
        yield* pass("29 days")
        expect(month!.pollUnsafe()).toBe(undefined)
        yield* pass("1 days")
        expect((yield* Fiber.join(month!))._tag).toBe("AskTimeout")
        yield* pass("1000 days")
        expect(endless!.pollUnsafe()).toBe(undefined)
      })
    ))

  it.effect("a restart waits for its backoff, however long it is", () =>
    on(({ pass }) =>
      Effect.gen(function*() {
        const supervision = Supervision.restart({ period: "1 hour", backoff: Schedule.spaced("40 days") })
        const fragile = yield* ActorSystem.spawn(Fragile, { supervision })
        const instance = Effect.flatMap(ActorSystem.ActorSystem, ({ tree }) => Effect.map(tree, ([node]) => node?.life))
        yield* ActorRef.tell(fragile, new Crash())
        yield* pass("39 days")
        expect(yield* instance).toBe(1)
        yield* pass("1 days")
        expect(yield* instance).toBe(2)
      })
    ))
})
