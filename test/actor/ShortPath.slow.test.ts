/**
 * Handlers on the short path, compared with their twins in a system with tracing, which run every step in the fiber.
 * They wait for turns and not for time, because the TestClock has a scheduler that turns the path off.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Tracer from "effect/Tracer"
import * as FastCheck from "fast-check"
import { AsyncLocalStorage } from "node:async_hooks"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Dispatcher from "synod/actor/Dispatcher"
import type { Cell } from "synod/actor/internal/Cell"
import * as Mailbox from "synod/actor/Mailbox"
import type { Self } from "synod/actor/Self"
import * as Supervision from "synod/actor/Supervision"
import { Deterministic } from "synod/testing"
import { vi } from "vitest"
import { interrupt } from "../../src/fibers/resumption.js"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { tracker } from "../supervisors.js"
import { turn } from "../virtualTime.js"
import { Count, Do, hold, listen, local, Say, scribe, settle, type Step } from "./instances.js"

class Given extends Context.Service<Given, number>()("test/Given") {}
class Missing extends Context.Service<Missing, number>()("test/Missing") {}
const Preset = Context.Reference("test/Preset", { defaultValue: () => 5 })

class Told extends Actor.Message("Told", { at: Schema.Int }) {}
class Stepped extends Actor.Message("Stepped", { at: Schema.Int }) {}
class Asked
  extends Actor.Request("Asked", { payload: { at: Schema.Int }, success: Schema.Number, failure: Schema.String })
{}

interface World {
  readonly self: Self<Told | Stepped | Asked>
  /** Records a value, and whether the actor's fiber is the current one. Returns the value. */
  readonly see: (n: number) => number
  readonly tell: (n: number) => Effect.Effect<void>
  readonly journal: Array<string>
}

type Result = Effect.Effect<number, string, unknown>
type Part = (n: number, world: World) => Result

const boom = (): never => {
  throw new Error("boom")
}

const usual = {
  succeed: (n) => Effect.succeed(n + 1),
  sync: (n, { see }) => Effect.sync(() => see(n + 2)),
  tell: (n, { tell }) => Effect.as(tell(n), n + 3),
  service: (n) => Effect.map(Given, (given) => n + given),
  bareService: () => Given,
  bareTell: (n, { tell }) => tell(n) as unknown as Result
} satisfies Record<string, Part>

const rare = {
  preset: (n) => Effect.map(Preset, (preset) => n + preset),
  barePreset: () => Preset,
  missing: () => Missing,
  fail: () => Effect.fail("refused"),
  throws: () => Effect.sync(boom),
  throwsEarly: boom,
  waits: (n) => Effect.as(turn, n),
  holds: (n, { journal }) => Effect.as(hold(journal, "resource"), n),
  long: (n) => Array.from({ length: 40 }).reduce<Result>((all) => Effect.map(all, (m) => m + 1), Effect.succeed(n)),
  stops: (n, { self }) => Effect.as(Effect.sync(() => self.stop()), n),
  chatty: (n, { see, tell }) =>
    Effect.gen(function*() {
      for (let i = 0; i < 100; i++) yield* i % 25 === 0 ? tell(i) : Given
      return see(n)
    }),
  interruptedInBody: (n, { see, tell }) =>
    Effect.gen(function*() {
      interrupt(Fiber.getCurrent()!)
      see(yield* Effect.succeed(n))
      if (n % 2 === 1) yield* tell(n)
      return see(n + 1)
    }),
  interruptedByTell: (n, { see }) =>
    Effect.gen(function*() {
      const fiber = Fiber.getCurrent()!
      yield* ActorRef.tell({ offer: () => interrupt(fiber) } as never, new Told({ at: 0 }))
      return see(n)
    }),
  ownIterator: (n) => Effect.gen(() => ({ next: () => ({ done: true, value: n + 1 }) }) as never),
  interruptedLast: (n) =>
    Effect.sync(() => {
      interrupt(Fiber.getCurrent()!)
      return n
    }),
  interrupted: (n) => Effect.as(Effect.sync(() => interrupt(Fiber.getCurrent()!)), n)
} satisfies Record<string, Part>

const leaves: Record<string, Part> = { ...usual, ...rare }

function* inTurn(a: Part, b: Part, n: number, world: World) {
  try {
    const m = world.see(yield* a(n, world))
    yield* world.tell(m)
    return world.see(yield* b(m, world))
  } catch {
    return world.see(-1)
  } finally {
    yield* world.tell(-2)
  }
}

const joins: Record<string, (a: Part, b: Part) => Part> = {
  flatMap: (a, b) => (n, world) => Effect.flatMap(a(n, world), (m) => b(world.see(m), world)),
  tap: (a, b) => (n, world) => Effect.suspend(() => Effect.tap(a(n, world), (m) => b(m, world))),
  catchAll: (a, b) => (n, world) => Effect.catch(a(n, world), () => b(n, world)),
  catchAllCause: (a, b) => (n, world) => Effect.catchCause(a(n, world), () => b(n, world)),
  provide: (a, b) => (n, world) => Effect.flatMap(a(n, world), (m) => Effect.provideService(b(n, world), Given, m)),
  gen: (a, b) => (n, world) => Effect.gen(() => inTurn(a, b, n, world)),
  fnUntraced: (a, b) => Effect.fnUntraced((n: number, world: World) => inTurn(a, b, n, world)),
  fn: (a, b) => Effect.fn("both")((n: number, world: World) => inTurn(a, b, n, world)),
  eager: (a, b) => (n, world) =>
    Effect.suspend(Effect.fnUntracedEager(function*() {
      yield* world.tell(n)
      return yield* inTurn(a, b, yield* Given, world)
    }))
}

type Plan = string | readonly [string, Plan, Plan]

const partOf = (plan: Plan): Part =>
  typeof plan === "string" ? leaves[plan]! : joins[plan[0]]!(partOf(plan[1]), partOf(plan[2]))

const keyOf = (record: object) => FastCheck.constantFrom(...Object.keys(record))

const plans = (depth: number): FastCheck.Arbitrary<Plan> =>
  depth === 0
    ? FastCheck.oneof(keyOf(usual), keyOf(usual), keyOf(rare))
    : FastCheck.oneof(plans(0), FastCheck.tuple(keyOf(joins), plans(depth - 1), plans(depth - 1)))

type Command = readonly [plan: Plan, form: "told" | "method" | "asked", pauses: boolean]

const forms = ["told", "method", "asked"] as const

const textOf = (cause: Cause.Cause<unknown>) => String(Cause.squash(cause)).replaceAll(/#\d+/g, "").split("\n")[0]

/** Everything that can be seen of an actor with these handlers, and of the actor that they tell. */
const history = (commands: ReadonlyArray<Command>, options: ActorSystem.SpawnOptions, mailbox: Mailbox.Mailbox) =>
  Effect.gen(function*() {
    const journal: Array<string> = []
    const events = yield* listen((system) => system.events)
    const letters = yield* listen((system) => system.deadLetters)
    const other = yield* ActorSystem.spawn(scribe(journal, "other"), { mailbox })
    const behavior = Actor.make("one", {
      messages: [Told, Stepped, Asked],
      initial: () => Effect.sync(() => 0),
      afterBatch: (n) => {
        journal.push(`batch ${n}`)
        return n
      }
    }).on((self) => {
      const see = (n: number) => {
        journal.push(`${n} ${Fiber.getCurrent() === (self.ref as unknown as Cell).fiber}`)
        return n
      }
      const tell = (n: number) => ActorRef.tell(other, new Say({ word: String(n) }))
      // the handlers also fail and lack services where their types forbid it
      const run = (n: number, at: number) =>
        partOf(commands[at]![0])(n, { self, see, tell, journal }) as Effect.Effect<number>
      return {
        Told: (n, { at }) => run(n, at),
        *Stepped(n, { at }) {
          return see(yield* run(n, at))
        },
        Asked: (n, { at }) => Effect.map(run(n, at), (m) => Actor.reply(m, m))
      }
    })
    const ref = yield* Effect.provideService(ActorSystem.spawn(behavior, options), Given, 7)
    for (const [at, [, form, pauses]] of commands.entries()) {
      if (form === "asked") {
        const answer = Effect.exit(ActorRef.ask(ref, new Asked({ at }), { timeout: "1 hour" }))
        yield* Effect.forkScoped(
          Effect.map(answer, (exit) => journal.push(`answer ${Exit.isSuccess(exit) ? exit.value : textOf(exit.cause)}`))
        )
      } else ActorRef.unsafeTell(ref, form === "told" ? new Told({ at }) : new Stepped({ at }))
      if (pauses) yield* turn
    }
    yield* Effect.andThen(settle, settle)
    return {
      journal: [...journal],
      events: events.map(({ _tag, cause }) => [_tag, cause && textOf(cause)]),
      letters: letters.map(({ message, reason }) => [reason, message])
    }
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))

const traced = Effect.provide(ActorSystem.layerLocal({ tracing: true }))

/** The speed of the machine ends no turn. */
const timeless = Effect.provideService(Dispatcher.Dispatcher, { ...Dispatcher.eventLoop, now: () => 0 })

/** Returns whether a handler makes the fiber of its actor run. */
const wakes = (step: Step, wait = settle) =>
  Effect.gen(function*() {
    const ref = yield* Effect.provideService(ActorSystem.spawn(scribe([], "one")), Given, 7)
    yield* wait
    const loop = vi.spyOn((ref as unknown as { fiber: { runLoop(): void } }).fiber, "runLoop")
    ActorRef.unsafeTell(ref, new Do({ step }))
    yield* wait
    return loop.mock.calls.length > 0
  })

const silent = { see: (n: number) => n, tell: () => Effect.void } as unknown as World

describe("the short path", () => {
  property.live("gives the same history as the fiber", [
    FastCheck.array(FastCheck.tuple(plans(3), FastCheck.constantFrom(...forms), FastCheck.boolean()), {
      minLength: 1,
      maxLength: 6
    }),
    FastCheck.constantFrom(Supervision.stop, Supervision.resume, Supervision.restart()),
    FastCheck.constantFrom("dead-letter" as const, "process" as const),
    FastCheck.constantFrom(Mailbox.unbounded, Mailbox.bounded(1))
  ], ([commands, supervision, drain, mailbox]) =>
    Effect.gen(function*() {
      const run = history(commands, { supervision, drain, shutdown: "1 hour" }, mailbox)
      expect(yield* local(run)).toEqual(yield* traced(run))
    }).pipe(timeless), { fastCheck: { numRuns: scaled(40, 150), seed: 1 } })

  it.live.each(Object.keys(leaves))(
    "gives the same history as the fiber if a generator yields %s",
    (leaf) =>
      Effect.gen(function*() {
        const plans: ReadonlyArray<Plan> = [leaf, ["gen", leaf, "tell"], ["fnUntraced", "bareService", leaf]]
        for (const mailbox of [Mailbox.unbounded, Mailbox.bounded(1)]) {
          for (const command of plans.flatMap((plan) => forms.map((form): Command => [plan, form, false]))) {
            // the first Effect of an actor starts its fiber
            const commands: ReadonlyArray<Command> = [["sync", "told", true], command, ["sync", "told", false], command]
            const run = history(commands, { supervision: Supervision.resume, shutdown: "1 hour" }, mailbox)
            expect(yield* local(run), JSON.stringify(command)).toEqual(yield* traced(run))
          }
        }
      }).pipe(timeless),
    60_000
  )

  it.live("leaves every step to the fiber if a Tracer wraps them", () =>
    Effect.gen(function*() {
      const tracer = Tracer.make({
        span: (options) => new Tracer.NativeSpan(options),
        context: (operation, fiber) => operation["~effect/Effect/evaluate"](fiber)
      })
      const run = wakes((n) => Effect.gen(() => inTurn(usual.bareService, usual.succeed, n, silent)) as never)
      expect(yield* local(run)).toBe(false)
      expect(yield* Effect.withTracer(local(run), tracer)).toBe(true)
    }))

  it.live("runs generators, services and tells, unless a Supervisor or tracing observes the actor", () =>
    Effect.gen(function*() {
      const run = wakes((n, self) =>
        Effect.gen(function*() {
          yield* ActorRef.tell(self.ref, new Say({ word: "one" }))
          return yield* usual.service(n) as Effect.Effect<number>
        })
      )
      expect(yield* local(run)).toBe(false)
      expect(yield* traced(run)).toBe(true)
      expect(yield* Effect.withSupervisor(local(run), tracker())).toBe(true)
    }))

  it.live("runs in some schedules of a simulation, and the fiber in others", () =>
    Effect.gen(function*() {
      const run = local(wakes((n) => Effect.sync(() => n), Effect.sleep(10)))
      const seen = new Set()
      for (let seed = 1; seed <= 20; seed++) seen.add(yield* (yield* Deterministic.run(run, { seed })).exit)
      expect(seen).toEqual(new Set([true, false]))
    }))

  it.live("leaves a long Effect to the fiber", () =>
    Effect.gen(function*() {
      const count = (n: number): Effect.Effect<number> =>
        n > 100 ? Effect.succeed(n) : Effect.suspend(() => count(n + 1))
      expect(yield* wakes(count)).toBe(true)
      const reads = Effect.fnUntraced(function*(n: number) {
        for (let i = 0; i < 10_000; i++) yield* Given
        return n
      })
      expect(yield* wakes(reads as Step)).toBe(true)
    }).pipe(local))

  it.live.each([{ result: null }, { result: undefined }, { result: 1 }])(
    "crashes the actor if a continuation returns $result",
    ({ result }) =>
      Effect.gen(function*() {
        const ref = yield* ActorSystem.spawn(scribe([], "one"))
        ActorRef.unsafeTell(ref, new Do({ step: () => Effect.flatMap(Effect.void, () => result as never) }))
        const { reason } = yield* ActorSystem.await(ref)
        expect(reason._tag === "Failed" && textOf(reason.cause)).toContain("Not a valid effect")
      }).pipe(local, Effect.provide(Logger.layer([])))
  )

  it.live("sees the same AsyncLocalStorage as the fiber", () =>
    Effect.gen(function*() {
      const storage = new AsyncLocalStorage<string>()
      const seen: Array<unknown> = []
      const run = Effect.gen(function*() {
        const ref = yield* ActorSystem.spawn(scribe([], "one"))
        const step = () => Effect.sync(() => seen.push(storage.getStore()))
        storage.run("sender", () => ActorRef.unsafeTell(ref, new Do({ step })))
        yield* settle
      })
      yield* Effect.andThen(local(run), traced(run))
      storage.disable()
      expect(seen).toEqual([seen[1], seen[1]])
    }))
})

describe("an asker that nothing observes", () => {
  it.live("interrupts an interruptible handler when it leaves", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const work = Effect.scoped(Effect.andThen(hold(journal, "work"), Effect.never))
      const ref = yield* ActorSystem.spawn(
        Actor.make("one", { messages: [Count], initial: () => 0 }).on({ Count: () => Actor.interruptible(work) })
      )
      const asker = yield* Effect.forkChild(ActorRef.ask(ref, new Count(), { timeout: "1 hour" }))
      yield* settle
      yield* Fiber.interrupt(asker)
      yield* settle
      expect(journal).toEqual(["+work", "-work"])
    }).pipe(local))

  it.live("is not resumed by an answer that its interruption has overtaken", () =>
    Effect.gen(function*() {
      const journal: Array<unknown> = []
      const ref = yield* ActorSystem.spawn(
        Actor.make("one", { messages: [Count], initial: () => 0 }).on({
          Count: (n) => {
            interrupt(asker)
            return Actor.reply(n, n)
          }
        })
      )
      const cleanup = Effect.map(turn, (value) => journal.push(value))
      const asker = yield* Effect.forkChild(Effect.onInterrupt(ActorRef.ask(ref, new Count()), () => cleanup))
      yield* settle
      expect(journal).toEqual([undefined])
    }).pipe(local))
})
