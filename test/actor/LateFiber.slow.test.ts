/** An actor whose fiber starts with its first Effect, compared with its twin: an actor whose fiber starts with it. */
import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Scope from "effect/Scope"
import * as FastCheck from "fast-check"
import * as Actor from "synod/actor/Actor"
import { unsafeTell } from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { Cell } from "synod/actor/internal/Cell"
import type { Self } from "synod/actor/Self"
import * as Supervision from "synod/actor/Supervision"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { tracker } from "../supervisors.js"
import { type Machine, machine } from "../time/machine.js"
import { crash, Do, hold, isDone, listen, local, pass, settle, type Step, type Words } from "./instances.js"

const behaviorOf = (initial: (self: Self<Do>) => void = () => {}) =>
  Actor.make("one", {
    messages: [Do],
    initial: (self: Self<Do>) => {
      initial(self)
      return 0
    }
  }).on((self) => ({ Do: (n, { step }) => step(n, self as Self<Words>) }))

const hasFiber = (ref: unknown) => (ref as Cell).fiber !== undefined

const stopping = (step: Step): Step => (n, self) => {
  self.stop()
  return step(n, self)
}

const commands = [
  "plain",
  "effect",
  "waits",
  "holds",
  "crash",
  "quit",
  "quitHolding",
  "quitWaiting",
  "stop",
  "pause"
] as const

/** Everything that can be seen of an actor that gets these commands. */
const story = (
  given: ReadonlyArray<typeof commands[number]>,
  options: ActorSystem.SpawnOptions,
  first: boolean,
  time: Machine
) =>
  Effect.gen(function*() {
    const journal: Array<string> = []
    const events = yield* listen((system) => system.events)
    const letters = yield* listen((system) => system.deadLetters)
    const steps: Record<string, Step> = {
      plain: (n) => n + 1,
      effect: (n) => Effect.sync(() => n + 1),
      waits: (n) => Effect.as(Effect.sleep(300), n + 1),
      holds: (n) => Effect.as(hold(journal, "resource"), n),
      crash: crash().step,
      quit: stopping((n) => n),
      quitHolding: stopping((n) => Effect.as(hold(journal, "resource"), n + 1)),
      quitWaiting: stopping(() => Effect.never)
    }
    const message = (name: string) =>
      new Do({
        step: (n, self) => {
          journal.push(`${name} ${n}`)
          return steps[name]!(n, self)
        }
      })
    const ref = yield* ActorSystem.spawn(behaviorOf((self) => first && unsafeTell(self.ref, message("plain"))), options)
    for (const name of [...given, "pause", "stop", "pause", "pause"]) {
      if (name === "stop") yield* Effect.forkScoped(ActorSystem.stop(ref))
      else if (name === "pause") journal.push(`pause ${yield* Effect.as(time.pass(500), events.length)}`)
      else journal.push(unsafeTell(ref, message(name)))
    }
    return { journal, events: events.map(({ _tag }) => _tag), letters: letters.map(({ reason }) => reason) }
  }).pipe(Effect.scoped, local, Effect.provideService(Clock.Clock, time.clock), Effect.provide(Logger.layer([])))

// the TestClock brings a scheduler, under which each actor starts with a fiber
describe("the fiber of an actor", () => {
  property.live("can start with the first Effect without any visible difference", [
    FastCheck.array(FastCheck.constantFrom(...commands), { maxLength: 5 }),
    FastCheck.constantFrom(Supervision.stop, Supervision.resume, Supervision.restart()),
    FastCheck.constantFrom("dead-letter" as const, "process" as const),
    FastCheck.constantFrom(false, false, true)
  ], ([given, supervision, drain, first]) =>
    Effect.gen(function*() {
      const told = Effect.suspend(() => story(given, { supervision, drain, shutdown: 400 }, first, machine()))
      expect(yield* told).toEqual(yield* Effect.withSupervisor(told, tracker()))
    }), { fastCheck: { numRuns: scaled(20, 60) } })

  it.live("starts with the first Effect, or with the actor if a Supervisor observes it", () =>
    Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(behaviorOf())
      const hasFiberAfter = (step: Step) =>
        Effect.suspend(() => {
          unsafeTell(ref, new Do({ step }))
          return Effect.map(settle, () => hasFiber(ref))
        })
      expect(yield* hasFiberAfter((n) => n + 1)).toBe(false)
      expect(yield* hasFiberAfter((n) => Effect.sync(() => n))).toBe(true)
      expect(hasFiber(yield* Effect.withSupervisor(ActorSystem.spawn(behaviorOf()), tracker()))).toBe(
        true
      )
    }).pipe(local))
})

describe("an actor that stops itself", () => {
  it.effect.each<{ readonly when: string; readonly step: Step }>([
    { when: "before", step: stopping(() => Effect.never) },
    { when: "in", step: (_, self) => Effect.andThen(Effect.sync(() => self.stop()), Effect.never) }
  ])(
    "law 45: $when an Effect that does not return is interrupted at the deadline",
    ({ step }) =>
      Effect.gen(function*() {
        const ref = yield* ActorSystem.spawn(behaviorOf(), { shutdown: 400 })
        const ended = yield* Effect.forkChild(ActorSystem.await(ref))
        unsafeTell(ref, new Do({ step }))
        yield* pass(399)
        expect(yield* isDone(ended)).toBe(false)
        yield* pass(1)
        expect(yield* isDone(ended)).toBe(true)
      }).pipe(local)
  )

  it.effect("closes its Scope also if it has no finalizers", () =>
    Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(behaviorOf())
      const scopes: Array<Scope.Scope> = []
      unsafeTell(ref, new Do({ step: stopping(() => Effect.map(Effect.scope, (scope) => scopes.push(scope))) }))
      yield* ActorSystem.await(ref)
      const exits: Array<string> = []
      yield* Scope.addFinalizerExit(scopes[0]!, (exit) => Effect.sync(() => exits.push(exit._tag)))
      expect(exits).toEqual(["Success"])
    }).pipe(local))
})
