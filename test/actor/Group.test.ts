/** Groups of supervised actors: which children restart, in which order, and when the group ends. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import { Count, crash, Do, failureOf, listen, local, type Options, pass, Say, scribe, settle } from "./instances.js"

const { ask, tell } = ActorRef

/** A group of a, b, c; `restart` and `initial` by name. */
const trio = (journal: Array<string>, options: {
  readonly strategy: Supervision.Strategy
  readonly intensity?: number
  readonly backoff?: Supervision.Backoff
  readonly restart?: Partial<Record<"a" | "b" | "c", Supervision.Restart>>
  readonly initial?: Partial<Record<"a" | "b" | "c", Options["initial"]>>
}) => {
  const child = <Id extends "a" | "b" | "c">(id: Id) => {
    const initial = options.initial?.[id]
    const restart: Supervision.Restart = options.restart?.[id] ?? "permanent"
    return {
      id,
      behavior: scribe(journal, id, initial === undefined ? {} : { initial }),
      restart
    }
  }
  return ActorSystem.spawnGroup(
    Supervision.group({
      strategy: options.strategy,
      intensity: options.intensity,
      backoff: options.backoff,
      children: [child("a"), child("b"), child("c")]
    }),
    { name: "g" }
  )
}
const quit = new Do({ step: (n, self) => (self.stop(), n) })

describe("groups", () => {
  const ends = {
    "one-for-one": ["-b.1", "+b.2"],
    "one-for-all": ["-c.1", "-b.1", "-a.1", "+a.2", "+b.2", "+c.2"],
    "rest-for-one": ["-c.1", "-b.1", "+b.2", "+c.2"]
  } as const
  it.effect.each(Object.keys(ends) as Array<Supervision.Strategy>)(
    "law 21: %s stops those affected in reverse start order and begins them in start order; others are untouched",
    (strategy) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const { children } = yield* trio(journal, { strategy })
        expect(journal.splice(0)).toEqual(["+a.1", "+b.1", "+c.1"])
        yield* tell(children.b, crash())
        yield* settle
        expect(journal.splice(0)).toEqual(ends[strategy])
        yield* tell(children.c, new Say({ word: "still here" }))
        expect(yield* ask(children.c, new Count())).toBe(1)
      }).pipe(local)
  )

  it.effect("law 21: after a restart, each child handles its queued messages in order", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const { children } = yield* trio(journal, { strategy: "one-for-all" })
      yield* tell(children.b, crash())
      for (const word of ["1", "2"]) {
        yield* Effect.forEach(Object.values(children), (ref) => tell(ref, new Say({ word })))
      }
      yield* settle
      for (const name of ["a", "b", "c"]) {
        expect(journal.filter((entry) => entry.startsWith(`${name}.`)).map((entry) => entry.split(":")[1])).toEqual(
          ["1", "2"]
        )
      }
    }).pipe(local))

  it.effect("law 21: temporary children are never restarted, transient ones only after a crash, permanent ones always", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const restart = { a: "temporary", b: "transient", c: "permanent" } as const
      const { children } = yield* trio(journal, { strategy: "one-for-one", restart, intensity: 10 })
      journal.length = 0
      yield* tell(children.b, crash())
      yield* tell(children.c, quit)
      yield* settle
      expect(journal.splice(0).toSorted()).toEqual(["+b.2", "+c.2", "-b.1", "-c.1"])
      yield* tell(children.b, quit)
      yield* tell(children.a, crash())
      expect(yield* ActorSystem.await(children.a)).toMatchObject({ reason: { _tag: "Failed" } })
      expect(yield* ActorSystem.await(children.b)).toMatchObject({ reason: { _tag: "Stopped" } })
      expect(journal.toSorted()).toEqual(["-a.1", "-b.2"])
      yield* tell(children.c, crash())
      yield* settle
      expect(journal.slice(2)).toEqual(["-c.2", "+c.3"])
    }).pipe(local))

  it.effect("law 21: a temporary child that was stopped because of another child's crash is not restarted", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const { children } = yield* trio(journal, { strategy: "one-for-all", restart: { c: "temporary" } })
      journal.length = 0
      yield* tell(children.a, crash())
      yield* ActorSystem.await(children.c)
      yield* settle
      expect(journal).toEqual(["-c.1", "-b.1", "-a.1", "+a.2", "+b.2"])
    }).pipe(local))

  it.effect.each(["one-for-one", "one-for-all"] as const)(
    "law 19, law 21: intensity is the group's; one crash too many stops all children, then the group (%s)",
    (strategy) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const { children, ref } = yield* trio(journal, { strategy, intensity: 2 })
        for (const child of [children.a, children.b]) {
          yield* tell(child, crash())
          yield* settle
        }
        journal.length = 0
        yield* tell(children.c, crash("the third"))
        expect(yield* ActorSystem.await(ref)).toMatchObject({ reason: { _tag: "Failed" } })
        expect(journal.map((entry) => entry.slice(0, 2))).toEqual(["-c", "-b", "-a"])
        const { stats } = yield* ActorSystem.ActorSystem
        expect((yield* stats).crashes).toBe(4) // three crashes of the children, and the termination of the group
        expect(yield* ActorSystem.await(children.c)).toMatchObject({ reason: { _tag: "Failed" } })
        expect(yield* ActorSystem.await(children.a)).toMatchObject({ reason: { _tag: "Stopped" } })
      }).pipe(local)
  )

  it.effect.each(["one-for-one", "one-for-all"] as const)(
    "law 19, law 20: a group forgets a crash after its period, and resets its backoff after a period without crashes (%s)",
    (strategy) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const { children } = yield* trio(journal, { strategy, intensity: 1, backoff: Schedule.exponential("1 second") })
        for (let instance = 2; instance <= 5; instance++) {
          yield* tell(children.a, crash())
          yield* pass("999 millis")
          expect(journal).not.toContain(`+a.${instance}`)
          yield* pass("1 millis")
          expect(journal).toContain(`+a.${instance}`)
          yield* pass("5 seconds")
        }
      }).pipe(local)
  )

  it.effect("law 20: in a one-for-one group the backoff of one child does not delay the others", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const backoff = Schedule.exponential("3 seconds") // each child has its own steps
      const { children } = yield* trio(journal, { strategy: "one-for-one", backoff })
      yield* tell(children.a, crash())
      yield* pass("2 seconds")
      yield* tell(children.b, crash())
      journal.length = 0
      yield* pass("1 second")
      expect(journal).toEqual(["-b.1", "+a.2"])
      yield* pass("2 seconds")
      expect(journal).toEqual(["-b.1", "+a.2", "+b.2"])
    }).pipe(local))

  it.effect.each(["one-for-one", "one-for-all", "rest-for-one"] as const)(
    "stopping a group during its backoff immediately terminates all children, then the group (%s)",
    (strategy) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const { children, ref } = yield* trio(journal, { strategy, backoff: Schedule.spaced("1 hour") })
        yield* tell(children.b, crash())
        yield* settle
        yield* ActorSystem.stop(ref)
        for (const child of Object.values(children)) {
          expect(yield* ActorSystem.await(child)).toMatchObject({ reason: { _tag: "Stopped" } })
        }
        expect(journal.slice(3).toSorted()).toEqual(["-a.1", "-b.1", "-c.1"])
      }).pipe(local)
  )

  it.effect.each(["one-for-one", "one-for-all", "rest-for-one"] as const)(
    "law 23: an `initial` that fails during a group's restart counts as the next crash, and every child restarts (%s)",
    (strategy) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const initial = (instance: number) =>
          instance === 2 ? Effect.fail("the second start of b") : Effect.succeed(instance)
        const { children } = yield* trio(journal, { strategy, initial: { b: initial } })
        yield* tell(children.b, crash())
        yield* settle
        for (const child of Object.values(children)) yield* ask(child, new Count())
        expect(yield* ask(children.b, new Count())).toBe(3)
        expect(journal.filter((entry) => entry.startsWith("+")).length).toBe(
          journal.filter((entry) => entry.startsWith("-")).length + 3
        )
      }).pipe(local)
  )

  it.effect("a child that is stopped while the group waits for it does not block the group", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const { children } = yield* trio(journal, { strategy: "one-for-all" })
      yield* tell(children.c, new Do({ step: () => Effect.never }))
      yield* settle
      yield* tell(children.a, crash())
      yield* settle
      const stop = yield* Effect.forkChild(ActorSystem.stop(children.c, { within: "1 second" }))
      yield* pass("1 second")
      yield* Fiber.join(stop)
      yield* settle
      expect(journal.slice(3)).toEqual(["-c.1", "-b.1", "-a.1", "+a.2", "+b.2"])
    }).pipe(local))

  const significant = { any: ["a"], all: ["a", "b"] } as const
  it.effect.each(Object.entries(significant))(
    "a group ends with %s of its significant children, in order; terminations that the group caused do not count",
    ([autoShutdown, last]) =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const spec = <Id extends string>(id: Id, restart: Supervision.Restart, isSignificant: boolean) => ({
          id,
          behavior: scribe(journal, id),
          restart,
          significant: isSignificant
        })
        const { children, ref } = yield* ActorSystem.spawnGroup(Supervision.group({
          strategy: "rest-for-one",
          autoShutdown: autoShutdown as Supervision.AutoShutdown,
          children: [
            spec("a", "transient", true),
            spec("b", "temporary", true),
            spec("c", "permanent", false),
            spec("d", "temporary", true)
          ]
        }))
        yield* tell(children.c, crash()) // this also ends d, which is temporary
        yield* ActorSystem.await(children.d)
        yield* tell(children.a, new Say({ word: "still here" }))
        expect(yield* ask(children.a, new Count())).toBe(1)
        journal.length = 0
        for (const id of last) {
          expect(journal).toEqual(id === "a" ? [] : ["-a.1"])
          yield* tell(children[id], quit)
          yield* settle
        }
        expect(yield* ActorSystem.await(ref)).toMatchObject({ reason: { _tag: "Stopped" } })
        expect(journal.map((entry) => entry.slice(0, 2))).toEqual(
          autoShutdown === "any" ? ["-a", "-c", "-b"] : ["-a", "-b", "-c"]
        )
      }).pipe(local)
  )

  it("a permanent child cannot be significant", () => {
    const child = { id: "a", behavior: scribe([], "a"), significant: true }
    expect(() => Supervision.group({ strategy: "one-for-one", children: [child] })).toThrow(RangeError)
  })

  it.effect("law 26: children that crash together each cause one event with their own cause", () =>
    Effect.gen(function*() {
      const events = yield* listen((system) => system.events)
      const { children } = yield* trio([], { strategy: "one-for-all" })
      for (const [name, child] of Object.entries(children)) yield* tell(child, crash(name))
      yield* settle
      const causes = events.flatMap((event) => event.cause === undefined ? [] : [event.address.path])
      expect(causes.toSorted()).toEqual(["/g/a", "/g/b", "/g/c"])
    }).pipe(Effect.scoped, local))

  it.effect("law 22: if a child fails to start, the spawn of the group fails, the earlier children stop in reverse order, and nothing remains", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const failing = { c: () => Effect.fail("no c") }
      expect(failureOf(yield* Effect.exit(trio(journal, { strategy: "one-for-all", initial: failing })))).toBe("no c")
      expect(journal).toEqual(["+a.1", "+b.1", "+c.1", "-c.1", "-b.1", "-a.1"])
      const { children } = yield* trio(journal, { strategy: "one-for-all" }) // the name is free
      expect(yield* ask(children.c, new Count())).toBe(0)
    }).pipe(local))
})
