/** The messages that wait on a thread when its actor crashes. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { systemOf } from "synod/actor/internal/SystemImpl"
import * as Mailbox from "synod/actor/Mailbox"
import * as Supervision from "synod/actor/Supervision"
import { logged } from "../network/logged.js"
import { Dying, Keep, Split } from "./dying.fixture.mjs"
import { local } from "./instances.js"
import { onThread } from "./threadSupport.js"

class Add extends Actor.Message("Add", { n: Schema.Int, from: ActorRef.schema<never>() }) {}
class Crash extends Actor.Message("Crash") {}
class Arm extends Actor.Request("Arm", { success: Schema.Void }) {}
class List extends Actor.Request("List", { success: Schema.Array(Schema.Int) }) {}
class Plain {
  readonly _tag = "Plain"
}

const quiet = Effect.provideService(References.MinimumLogLevel, "None")
const patient = { timeout: "1 minute" } as const

const start = (supervision: Supervision.Supervision) =>
  Effect.gen(function*() {
    const [fuse, isCrashing, gate] = [yield* Latch.make(), yield* Latch.make(), yield* Latch.make()]
    const handled: Array<number> = []
    const letters: Array<string> = []
    const Subject = Actor.make("subject", {
      messages: [Add, Crash, Arm, List],
      private: [Plain],
      initial: (): ReadonlyArray<number> => []
    }).on((self) => ({
      Add: (list, { from, n }) => (handled.push(n), from === self.ref ? [...list, n] : list),
      Plain: (list) => list,
      List: (list) => Actor.reply(list, list),
      Arm: () => Effect.as(self.pipe(fuse.await, () => new Crash()), Actor.reply(undefined, [0])),
      Crash: () => {
        for (const n of [1, 2]) ActorRef.unsafeTell(self.ref, new Add({ n, from: self.ref }))
        ActorRef.unsafeTell(self.ref, new Plain())
        return Effect.andThen(Effect.andThen(isCrashing.open, gate.await), Effect.die("boom"))
      }
    }))
    const { ref } = yield* onThread(Subject, { supervision, shutdown: "1 minute" })
    systemOf(ref).deadLetters.listen(({ message, reason }) => letters.push(`${reason} ${(message as Plain)._tag}`))
    yield* ActorRef.ask(ref, new Arm(), patient)
    return { ref, handled, letters, gate, ignite: Effect.andThen(fuse.open, isCrashing.await) }
  })

describe.each([
  { name: "restart", supervision: Supervision.restart({}), kept: [], lost: ["terminated Plain"] },
  { name: "resume", supervision: Supervision.resume, kept: [0], lost: [] }
])("law 14 on a thread, with $name", ({ kept, lost, supervision }) => {
  it.live("the messages of the actor to itself are handled once, after the decision", () =>
    Effect.gen(function*() {
      const { gate, handled, letters, ref } = yield* start(supervision)
      yield* Effect.andThen(gate.open, ActorRef.tell(ref, new Crash()))
      expect(yield* ActorRef.ask(ref, new List(), patient)).toEqual([...kept, 1, 2])
      expect([handled, letters]).toEqual([[1, 2], ["poison Crash", ...lost]])
    }).pipe(local, quiet))

  it.live.each([{ told: [] }, { told: [3] }])(
    "so is a message or a request behind a crash in the background: %j",
    ({ told }) =>
      Effect.gen(function*() {
        const { gate, handled, ignite, letters, ref } = yield* start(supervision)
        yield* ignite
        for (const n of told) yield* ActorRef.tell(ref, new Add({ n, from: ref }))
        const list = yield* Effect.forkChild(ActorRef.ask(ref, new List(), patient))
        yield* Effect.delay(gate.open, 20)
        expect(yield* Fiber.join(list)).toEqual([...kept, 1, 2, ...told])
        expect([handled, letters]).toEqual([[1, 2, ...told], ["poison Crash", ...lost]])
      }).pipe(local, quiet)
  )
})

it.live("law 7 on a thread: no handler runs after the crash that terminates the actor", () =>
  Effect.gen(function*() {
    const { gate, handled, letters, ref } = yield* start(Supervision.stop)
    yield* Effect.all([gate.open, ActorRef.tell(ref, new Crash()), ActorSystem.await(ref)])
    expect([handled, letters]).toEqual([[], ["poison Crash", "terminated Add", "terminated Add", "terminated Plain"]])
  }).pipe(local, quiet))

it.live("an actor that crashes and resumes without end still answers", () =>
  Effect.gen(function*() {
    const Stubborn = Actor.make("stubborn", { messages: [Crash, List], initial: () => false }).on((self) => ({
      Crash: (isDone, crash) => isDone || Effect.andThen(ActorRef.tell(self.ref, crash), Effect.die("boom")),
      List: () => Actor.reply([], true)
    }))
    const { ref } = yield* onThread(Stubborn, { supervision: Supervision.resume })
    yield* ActorRef.tell(ref, new Crash())
    expect(yield* ActorRef.ask(ref, new List(), patient)).toEqual([])
  }).pipe(local, quiet))

it.live("law: the stash of a thread outlasts a restart, and warns above the capacity", () => {
  const lines: Array<string> = []
  return Effect.gen(function*() {
    let isFirst = true
    const Keeper = Actor.make("keeper", { messages: [Add, Crash, List], initial: (): ReadonlyArray<number> => [] }).on((
      self
    ) => ({
      Add: (list, add) => isFirst ? Effect.as(Effect.orDie(self.stash(add)), list) : [...list, add.n],
      List: (list) => Actor.reply(list, list),
      Crash: () => {
        isFirst = false
        return Effect.andThen(ActorRef.tell(self.ref, new Add({ n: 5, from: self.ref })), Effect.die("boom"))
      }
    }))
    const { ref } = yield* onThread(Keeper, {
      supervision: Supervision.restart(),
      mailbox: Mailbox.bounded(2),
      shutdown: "1 minute"
    })
    for (const n of [1, 2, 3, 4]) yield* ActorRef.tell(ref, new Add({ n, from: ref }))
    yield* ActorRef.tell(ref, new Crash())
    expect(yield* Effect.eventually(Effect.delay(ActorRef.ask(ref, new List(), patient), 5))).toEqual([1, 2, 3, 4, 5])
    expect(lines.filter((line) => line.includes("stash"))).toHaveLength(1)
  }).pipe(local, Effect.provide(logged(lines)))
})

it.live("law: each told message that dies with its thread is one dead letter", () =>
  Effect.gen(function*() {
    const tags: Array<string> = []
    const ref = yield* ActorSystem.spawn(Dying, { shutdown: "1 minute" })
    systemOf(ref).deadLetters.listen(({ message }) => tags.push((message as Plain)._tag))
    yield* Effect.all([ActorRef.tell(ref, new Keep()), ActorRef.tell(ref, new Split()), ActorSystem.await(ref)])
    // the thread may die before it has confirmed `Split`
    expect(tags.filter((tag) => tag !== "Split")).toEqual(["Keep", "Part", "Part", "Die"])
  }).pipe(local, quiet))
