/** An actor publishes and forwards to the actors of its node, with and without a thread. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import * as Topic from "synod/actor/Topic"
import * as T from "./forwarder.fixture.mjs"
import { local } from "./instances.js"

const until = (holds: () => boolean) =>
  Effect.repeat(Effect.sync(holds), { until: Boolean, schedule: Schedule.spaced(2) })

it.live.each(["Plain", "Threaded"] as const)(
  "laws 65 and 67: the %s forwarder",
  (kind) =>
    Effect.gen(function*() {
      const heard: Array<string> = []
      const answers: Array<() => void> = []
      const to = yield* ActorSystem.spawn(
        Actor.make("neighbour", { messages: [T.Said, T.Job], initial: () => 0 }).on((self) => ({
          Said: (n, { id }) => (heard.push(id), n),
          Job: (n, job) => (answers.push(() => self.reply(job, Exit.succeed(n))), Actor.later(n + 1))
        }))
      )
      yield* Topic.subscribe(T.topic("start"), to)
      const options = { supervision: Supervision.restart(), shutdown: "2 minutes", drain: "process" } as const
      const ref = yield* ActorSystem.spawn(kind === "Plain" ? T.Plain : T.Threaded, options)
      const forward = Effect.suspend(() => {
        const before = answers.length
        const ask = Effect.forkChild(ActorRef.ask(ref, new T.Job({ to }), { timeout: "2 minutes" }))
        return Effect.tap(ask, until(() => answers.length > before))
      })

      for (let id = 0; id < 100; id++) yield* Topic.subscribe(T.topic(`${id}`), to)
      yield* ActorRef.tell(ref, new T.Publish({ id: "99" }))
      const beforeCrash = yield* forward
      yield* ActorRef.tell(ref, new T.Crash())
      const beforeStop = yield* forward
      yield* ActorSystem.stop(ref)
      expect(heard).toEqual(["start", "99", "start"])
      for (const answer of answers) answer()
      expect([yield* Fiber.join(beforeCrash), yield* Fiber.join(beforeStop)]).toEqual([0, 1])
    }).pipe(local, Effect.provideService(References.MinimumLogLevel, "None"))
)
