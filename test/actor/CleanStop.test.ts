/** What a stop with default options does with waiting messages and with late finalizers. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import { crash, Do, isDone, local, pass, type Ref, Say, scribe, settle } from "./instances.js"

const { tell } = ActorRef
const say = (word: string) => new Say({ word })
const doing = (effect: Effect.Effect<unknown>) => new Do({ step: (n) => Effect.as(effect, n) })
const inASecond = (effect: Effect.Effect<unknown>) => doing(Effect.delay(effect, "1 second"))
const heard = (journal: ReadonlyArray<string>) => journal.filter((line) => line.includes(":"))

/**
 * Runs a program in a system of its own, and moves the clock for at most `seconds`, within which the system must have
 * closed. Returns the first sentence of each warning about dropped messages.
 */
const run = (seconds: number, program: Effect.Effect<unknown, unknown, ActorSystem.ActorSystem>) =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => lines.push(String(message).split(". ")[0]!))
    const fiber = yield* Effect.forkChild(Effect.provide(local(program), Logger.layer([logger])))
    for (let second = 0; second < seconds; second++) yield* pass("1 second")
    if (seconds > 0) expect(yield* isDone(fiber)).toBe(true)
    yield* Fiber.join(fiber)
    return lines.filter((line) => /dropped|refused/.test(line))
  })

const spawn = (journal: Array<string>, name: string, options?: ActorSystem.SpawnOptions) =>
  ActorSystem.spawn(scribe(journal, name), { name, ...options })

describe("law 46: a stop", () => {
  const stops = {
    "of the actor": (ref: Ref) => ActorSystem.stop(ref),
    "of the system": () => Effect.void
  }

  it.effect.each(Object.entries(stops))(
    "%s handles the waiting messages, which may spawn",
    ([, stop]) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const program = Effect.gen(function*() {
          const ref = yield* spawn(journal, "a")
          yield* tell(ref, inASecond(Effect.void))
          yield* tell(ref, new Do({ step: (n, self) => Effect.as(Effect.orDie(self.spawn(scribe(journal, "b"))), n) }))
          yield* tell(ref, say("last"))
          yield* stop(ref)
        })
        expect(yield* run(1, program)).toEqual([])
        expect(journal).toEqual(["+a.1", "+b.1", "a.1:last", "-b.1", "-a.1"])
      })
  )

  it.effect.each(Object.entries(stops))(
    "%s counts in one warning what hanging handlers leave",
    ([kind, stop]) =>
      Effect.gen(function*() {
        const program = Effect.gen(function*() {
          const pool = yield* Router.pool(scribe([], "a"), { name: "pool", size: 2, strategy: "broadcast" })
          yield* Effect.all([tell(pool, doing(Effect.never)), tell(pool, say("1")), tell(pool, say("2"))])
          yield* stop(pool)
        })
        const name = kind === "of the actor" ? "the stop of /pool" : "closing the actors of local"
        expect(yield* run(5, program)).toEqual([
          expect.stringContaining(`${name} has dropped 6 messages, first at /pool/`)
        ])
      })
  )

  it.effect("by the actor itself ends after the current message, and counts the others", () =>
    Effect.gen(function*() {
      const quit = new Do({
        step: (n, self) => {
          self.stop()
          return n
        }
      })
      const program = (options?: ActorSystem.SpawnOptions) =>
        Effect.gen(function*() {
          const ref = yield* spawn([], "a", options)
          yield* Effect.all([tell(ref, inASecond(Effect.void)), tell(ref, quit), tell(ref, say("1"))])
          yield* ActorSystem.await(ref)
        })
      expect(yield* run(1, program())).toEqual(["the stop of /a has dropped 1 message, first at /a"])
      expect(yield* run(1, program({ drain: "process" }))).toEqual([])
      expect(yield* run(1, program({ drain: "dead-letter" }))).toEqual([])
    }))
})

describe("law 72: a closing system", () => {
  it.effect("handles what its actors tell each other and themselves, whichever has started first", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const program = Effect.gen(function*() {
        const [a, b, c] = yield* Effect.all([spawn(journal, "a"), spawn(journal, "b"), spawn(journal, "c")])
        const last = Effect.all([tell(a, say("older")), tell(c, say("younger")), tell(b, say("own"))])
        yield* tell(b, inASecond(tell(c, inASecond(tell(b, inASecond(last))))))
      })
      expect(yield* run(3, program)).toEqual([])
      expect(heard(journal).toSorted()).toEqual(["a.1:older", "b.1:own", "c.1:younger"])
    }))

  it.effect("handles what a child tells its parent", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const parent = scribe(journal, "parent", {
        initial: (_, self) =>
          Effect.flatMap(
            Effect.orDie(self.spawn(scribe(journal, "child"))),
            (child) => Effect.as(tell(child, inASecond(tell(self.ref, say("done")))), 0)
          )
      })
      expect(yield* run(1, ActorSystem.spawn(parent))).toEqual([])
      expect(journal.slice(2)).toEqual(["parent.1:done", "-child.1", "-parent.1"])
    }))

  it.effect.each([0, 900])(
    "ends an actor that tells itself a message every %d ms, and interrupts no handler",
    (millis) =>
      Effect.gen(function*() {
        let open = 0
        const program = Effect.flatMap(spawn([], "a"), (ref) => {
          const work = millis === 0 ? Effect.void : Effect.sleep(millis)
          const loop: Do = doing(Effect.gen(function*() {
            open++
            yield* work
            yield* tell(ref, loop)
            open--
          }))
          return tell(ref, loop)
        })
        const warnings = yield* run(millis === 0 ? 0 : 5, program)
        expect(warnings).toEqual([
          "closing the actors of local has refused 1 message that came after it began, first at /a"
        ])
        expect(open).toBe(0)
      })
  )

  it.effect("counts the messages behind a crash, as when a service has closed", () =>
    Effect.gen(function*() {
      const program = Effect.flatMap(
        spawn([], "a"),
        (ref) => Effect.all([tell(ref, inASecond(Effect.void)), tell(ref, crash()), tell(ref, say("1"))])
      )
      expect(yield* run(1, program)).toEqual(["closing the actors of local has dropped 2 messages, first at /a"])
    }))

  it.effect("ends on a TestClock that nobody moves", () =>
    Effect.gen(function*() {
      const program = Effect.flatMap(
        spawn([], "a"),
        (ref) => Effect.repeat(tell(ref, inASecond(Effect.void)), { times: 2 })
      )
      expect(yield* run(0, program)).toEqual(["closing the actors of local has dropped 3 messages, first at /a"])
    }))
})

describe("a finalizer that takes longer than `shutdown`", () => {
  const slow = (journal: Array<string>) =>
    scribe(journal, "a", {
      initial: (instance) => Effect.as(Effect.addFinalizer(() => instance === 1 ? Effect.sleep(8_000) : Effect.void), 0)
    })
  const supervised = {
    "its own supervision": (journal: Array<string>) =>
      ActorSystem.spawn(slow(journal), { supervision: Supervision.restart() }),
    "a group": (journal: Array<string>) =>
      Effect.map(
        ActorSystem.spawnGroup(
          Supervision.group({ strategy: "one-for-all", children: [{ id: "a", behavior: slow(journal) }] })
        ),
        ({ children }) => children.a
      )
  }

  it.effect.each(Object.entries(supervised))("law 18: delays a restart by %s", ([, start]) =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      yield* tell(yield* start(journal), crash())
      yield* Effect.repeat(pass("4 seconds"), { times: 1 })
      expect(journal).toEqual(["+a.1", "-a.1", "+a.2"])
    }).pipe(local))

  it.effect.each(Object.entries(supervised))(
    "does not delay a stop during a restart by %s",
    ([, start]) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const ref = yield* start(journal)
        yield* tell(ref, crash())
        yield* pass("6 seconds")
        yield* ActorSystem.stop(ref)
        yield* pass("2 seconds")
        expect(journal).toEqual(["+a.1", "-a.1"])
      }).pipe(local)
  )

  it.effect("law 44: does not keep the other finalizers from running", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      yield* Effect.forkChild(ActorSystem.stop(yield* ActorSystem.spawn(slow(journal))))
      yield* Effect.repeat(pass("4 seconds"), { times: 1 })
      yield* settle
      expect(journal).toEqual(["+a.1", "-a.1"])
    }).pipe(local))
})
