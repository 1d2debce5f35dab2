/** The end of a thread as others see it, and threads under long node names. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as NodeId from "synod/core/NodeId"
import { inSoak } from "../scale.js"
import { local } from "./instances.js"
import { Add, counter, memory, sent, type System, system, told, Total } from "./remoteSupport.js"
import { onThread, spawnThread } from "./threadSupport.js"

const quiet = Effect.provideService(References.MinimumLogLevel, "None")

it.live("law 71: the last messages of an actor do not wait for the requests that it has forwarded", () =>
  Effect.gen(function*() {
    const [isForwarded, gate] = [yield* Latch.make(), yield* Latch.make()]
    const numbers: Array<number> = []
    const Silent = Actor.make("silent", { messages: [Total], initial: () => 0 }).on({
      Total: (n) => (isForwarded.openUnsafe(), Actor.later(n))
    })
    const Collector = Actor.make("collector", { messages: [Add], initial: () => 0 }).on({
      Add: (state, { n }) => (numbers.push(n), Effect.as(gate.await, state))
    })
    const silent = yield* ActorSystem.spawn(Silent)
    const collector = yield* ActorSystem.spawn(Collector, { mailbox: Mailbox.bounded(2), drain: "process" })
    const hundred = Array.from({ length: 100 }, (_, i) => i + 1)
    const Forwarder = Actor.make("forwarder", {
      messages: [Total],
      initial: () => 0,
      stopping: () => Effect.forEach(hundred, (n) => ActorRef.tell(sent(collector, thread), new Add({ n })))
    }).on((self) => ({ Total: (n, total) => (self.forward(sent(silent, thread), total), Actor.later(n)) }))
    const { ref, system: thread } = yield* onThread(Forwarder, { shutdown: "1 minute" })
    yield* Effect.forkChild(ActorRef.ask(ref, new Total(), { timeout: "2 minutes" }))
    yield* Effect.all([isForwarded.await, ActorSystem.stop(ref), gate.open])
    yield* Effect.andThen(ActorRef.tell(collector, new Add({ n: 0 })), ActorSystem.stop(collector))
    expect(numbers).toEqual([...hundred, 0])
  }).pipe(local, quiet))

class Numbers extends Actor.StreamRequest("Numbers", { success: Schema.Int }) {}
class Hang extends Actor.Message("Hang") {}

it.live.each([false, true])(
  "law 66: the death of a thread ends the streams of its actor like a crash (in a handler: %s)",
  (isBusy) =>
    Effect.gen(function*() {
      const hangs = yield* Latch.make(!isBusy)
      const Source = Actor.make("source", { messages: [Numbers, Hang], initial: () => 0 }).on({
        Numbers: (n) => Actor.reply(Stream.concat(Stream.make(1), Stream.never), n),
        Hang: () => Effect.andThen(hangs.open, Effect.never)
      })
      const { kill, ref } = yield* onThread(Source, { shutdown: isBusy ? 100 : "1 minute" })
      const end = Effect.all([isBusy ? ActorRef.tell(ref, new Hang()) : Effect.void, hangs.await, kill])
      const exit = yield* Effect.exit(Stream.runForEach(ActorRef.stream(ref, new Numbers()), () => end))
      expect(told(exit)).toBe("! ActorTerminated Stopped")
    }).pipe(local, quiet)
)

const threadOn = (parent: System) =>
  Effect.map(Effect.provideService(spawnThread, ActorSystem.ActorSystem, parent), (thread) => thread.system)

it.live.each([...inSoak(200, 201), 255])(
  "nodes whose names have %i characters reach the actors on their threads",
  (length) =>
    Effect.gen(function*() {
      const network = yield* memory({ serialise: true })
      const names = ["a", "b"].map((first) => NodeId.make(first.padEnd(length, "x")))
      const [near, far] = yield* Effect.forEach(names, (name) => system(network, name, names))
      const [own, thread] = [yield* threadOn(near!), yield* threadOn(far!)]
      for (const home of [thread, yield* threadOn(thread)]) {
        const ref = yield* home.spawn(counter())
        for (const from of [near!, own]) {
          expect(told(yield* Effect.exit(ActorRef.ask(sent(ref, from), new Total(), { timeout: "1 minute" }))))
            .toBe("= 0")
        }
      }
    }).pipe(quiet)
)
