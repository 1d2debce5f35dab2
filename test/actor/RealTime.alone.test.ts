/**
 * Law 57: the runtime never reads the real clock or real randomness. The test replaces the globals before it loads the
 * library. It records the caller of each call, the clocks return nonsense, and the random numbers are constant.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { Dispatcher, type Turns } from "synod/actor/Dispatcher"
import type { Self } from "synod/actor/Self"
import * as Supervision from "synod/actor/Supervision"
import * as Clocks from "synod/time/Clocks"
import { vi } from "vitest"
import { listen, pass as passOnTestClock, settle } from "./instances.js"

const poison = vi.hoisted(() => {
  const later = setImmediate
  const calls: Array<string> = []
  let reads = 0
  /** Jumps by hours in both directions, and never returns the same time twice. */
  const nonsense = () => (reads++ % 2 === 0 ? 1 : -1) * 3_600_000 * reads
  /** Returns the path of the calling file within the repository. */
  const record = (what: string) => {
    const caller = new Error().stack?.split("\n")[3] ?? ""
    const file = /\/((?:src|test)\/[\w/.]+\.[jt]s|node_modules\/[@\w/-]+)/.exec(caller)?.[1]
    // a stack may name the compiled file
    calls.push(`${what} from ${file?.replace(/\.js$/, ".ts") ?? caller.trim()}`)
  }
  const replace = (holder: object, name: string, answer?: () => unknown) =>
    Reflect.set(
      holder,
      name,
      new Proxy(Reflect.get(holder, name), {
        apply: (original, self, args) => {
          record(name)
          return answer === undefined ? Reflect.apply(original, self, args) : answer()
        },
        construct: (original, args) => {
          if (args.length === 0) record(`new ${name}`)
          return Reflect.construct(original, args.length === 0 ? [nonsense()] : args)
        }
      })
    )
  replace(Date, "now", nonsense)
  replace(performance, "now", nonsense)
  replace(Math, "random", () => 0.5)
  replace(crypto, "getRandomValues")
  for (const name of ["Date", "setTimeout", "setInterval", "setImmediate", "queueMicrotask"]) replace(globalThis, name)
  return { calls, later }
})

class Say extends Actor.Message("Say", { word: Schema.String }) {}
class Fall extends Actor.Message("Fall") {}
class Tick extends Actor.Message("Tick", { of: Schema.String }) {}
class Ended extends Actor.Message("Ended", { reason: Schema.String }) {}
class Get extends Actor.Request("Get", { success: Schema.Number, failure: Schema.String }) {}
class Never extends Actor.Request("Never", { success: Schema.Number }) {}
type Words = Say | Fall | Tick | Ended | Get | Never

/** The scenario runs on another clock: see `onPlainClock`. */
let testClock: Clock.Clock

const pass: typeof passOnTestClock = (duration) =>
  Effect.provideService(passOnTestClock(duration), Clock.Clock, testClock)

/** A scenario with every feature that uses time. Its output depends only on the Effect Clock. */
const scenario = Effect.gen(function*() {
  const journal: Array<string> = []
  let instance = 0
  const events = yield* listen((system) => system.events)
  const letters = yield* listen((system) => system.deadLetters)
  const child = Actor.make("child", { messages: [Say], initial: () => 0 }).on({ Say: (n) => n + 1 })
  const behavior = Actor.make("all", {
    messages: [Say, Fall, Tick, Ended, Get, Never],
    initial: (self: Self<Words>) =>
      Effect.gen(function*() {
        instance++
        const now = yield* Clock.currentTimeMillis
        journal.push(`start ${instance} at ${now}`)
        yield* Effect.addFinalizer(() => Effect.sync(() => journal.push("released")))
        const ref = yield* Effect.orDie(self.spawn(child))
        self.watch(ref, ({ reason }) => new Ended({ reason: reason._tag }))
        self.timers.once("once", "1 second", new Tick({ of: "once" }))
        self.timers.every("every", "2 seconds", new Tick({ of: "every" }))
        return 0
      })
  }).on({
    Say: (n, { word }) => word === "slowly" ? Effect.delay(Effect.succeed(n + 1), "1500 millis") : n + 1,
    Fall: (): number => {
      throw new Error("fell")
    },
    Tick: (n, { of }) =>
      Effect.map(Clock.currentTimeMillis, (now) => {
        journal.push(`${of} at ${now}`)
        return n
      }),
    Ended: (n) => n,
    Get: (n) => n === 0 ? Effect.fail("nothing yet") : Actor.reply(n, n),
    Never: (n) => Actor.later(n)
  })
  const ref = yield* ActorSystem.spawn(behavior, {
    name: "all",
    shutdown: "1 second",
    supervision: Supervision.restart({
      intensity: 2,
      period: "10 seconds",
      backoff: Schedule.exponential("1 second")
    })
  })
  const note = (exit: Exit.Exit<unknown, unknown>) => {
    const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
    const tag = typeof error === "object" && error !== null && "_tag" in error ? error._tag : error
    journal.push(Exit.isSuccess(exit) ? `answer ${exit.value}` : `no answer: ${tag}`)
  }
  note(yield* Effect.exit(ActorRef.ask(ref, new Get())))
  yield* ActorRef.tell(ref, new Say({ word: "at once" }))
  yield* ActorRef.tell(ref, new Say({ word: "slowly" }))
  yield* pass("1500 millis")
  note(yield* Effect.exit(ActorRef.ask(ref, new Get())))
  const lapsing = yield* Effect.forkChild(
    Effect.map(Effect.exit(ActorRef.ask(ref, new Never(), { timeout: "2 seconds" })), note)
  )
  for (let i = 0; i < 4; i++) yield* pass("500 millis")
  yield* Fiber.join(lapsing)
  yield* ActorRef.tell(ref, new Fall())
  for (let i = 0; i < 6; i++) yield* pass("500 millis")
  yield* ActorRef.tell(ref, new Fall())
  for (let i = 0; i < 6; i++) yield* pass("500 millis")
  for (let i = 0; i < 10; i++) yield* pass("1 second") // the crashes no longer count, and the backoff starts again
  yield* ActorRef.tell(ref, new Fall())
  for (let i = 0; i < 4; i++) yield* pass("500 millis")
  yield* ActorRef.tell(ref, new Say({ word: "slowly" }))
  yield* settle
  const stopping = yield* Effect.forkChild(ActorSystem.stop(ref))
  yield* pass("999 millis")
  journal.push(stopping.pollUnsafe() === undefined ? "the stop waits" : "the stop did not wait")
  yield* pass("1 millis")
  yield* Fiber.join(stopping)
  return { journal, lives: events.map((event) => event._tag), letters: letters.map(({ reason }) => reason) }
})

const expected = {
  journal: [
    "start 1 at 0",
    "no answer: nothing yet",
    "once at 1500",
    "answer 2",
    "every at 2000",
    "no answer: AskTimeout",
    "released",
    "start 2 at 4500",
    "once at 5500",
    "every at 6500",
    "released",
    "start 3 at 8500",
    "once at 9500",
    "every at 10500",
    "every at 12500",
    "every at 14500",
    "every at 16500",
    "every at 18500",
    "released",
    "start 4 at 20500",
    "once at 21500",
    "the stop waits",
    "released"
  ],
  // the starts of child and parent, three restarts with one child each, and the termination of both
  lives: [
    "Started",
    "Started",
    ["Stopped", "Restarted", "Started"],
    ["Stopped", "Restarted", "Started"],
    ["Stopped", "Restarted", "Started"],
    "Stopped",
    "Stopped"
  ].flat(),
  letters: ["poison", "poison", "poison", "poison"]
}

/** Dispatcher settings without the real clock, as in the deterministic runtime. */
const ownTurns: Turns = {
  soon: (turn) => void Promise.resolve().then(turn),
  later: (turn) => void poison.later(turn),
  now: () => 0,
  batch: 512,
  slice: 1_024,
  maxMillis: 10
}

/**
 * Runs on the time of the TestClock, through a clock that is not recognized as one. On a TestClock a stop also sets a
 * real timer, because a test that waits for it cannot move the time.
 */
const onPlainClock = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.clockWith((clock) => {
    testClock = clock
    return Effect.provideService(
      effect,
      Clock.Clock,
      Clocks.make(
        () => clock.currentTimeMillisUnsafe(),
        () => clock.monotonicTimeNanosUnsafe(),
        (duration) => clock.sleep(duration)
      )
    )
  })

const run = (turns?: Turns) =>
  Effect.gen(function*() {
    poison.calls.length = 0
    const seen = yield* scenario.pipe(
      Effect.scoped,
      Effect.provide(
        turns === undefined
          ? ActorSystem.layerLocal()
          : Layer.provide(ActorSystem.layerLocal(), Layer.succeed(Dispatcher, turns))
      ),
      onPlainClock
    )
    const calls = [...new Set(poison.calls)].toSorted()
    return { seen, ours: calls.filter((call) => call.includes(" from src/")), calls }
  })

describe("law 57: the runtime never reads the real clock or real randomness", () => {
  it.effect("with the default dispatcher the only callers are its turns of the event loop", () =>
    Effect.gen(function*() {
      const { calls, ours, seen } = yield* run()
      expect(seen).toMatchObject(expected)
      // the microtask of a turn, the macrotasks that refill the slices for messages and for starts and terminations,
      // and the clock that limits a slice
      expect(ours).toEqual([
        "now from src/actor/Dispatcher.ts",
        "queueMicrotask from src/actor/internal/DispatchLoop.ts",
        "setImmediate from src/actor/internal/DispatchLoop.ts",
        "setImmediate from src/actor/internal/Pace.ts"
      ])
      // Effect's live Clock reads the replaced clock
      poison.calls.length = 0
      yield* Clock.Clock.defaultValue().currentTimeMillis
      expect(poison.calls).toEqual([expect.stringMatching(/^now from node_modules\/effect\//)])
      // and the runtime does not read a clock or randomness through Effect's live services
      expect(calls).not.toContain(poison.calls[0])
      expect(calls.filter((call) => /random|(now|Date) from .*(clock|random)/i.test(call))).toEqual([])
    }))

  it.effect("with another dispatcher there are no callers, and the same events happen", () =>
    Effect.gen(function*() {
      const { ours, seen } = yield* run(ownTurns)
      expect(ours).toEqual([])
      expect(seen).toMatchObject(expected)
    }))
})
