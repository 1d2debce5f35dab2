import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import { Count, crash, Do, local, Say, scribe, settle } from "./instances.js"

/** Forks a fiber that records its interruption. */
const background = (journal: Array<string>, name: string) =>
  Effect.as(
    Effect.forkChild(Effect.onInterrupt(Effect.never, () => Effect.sync(() => void journal.push(`-${name}`)))),
    0
  )

const decided = (decide: () => Supervision.Directive) => Supervision.restart({ decide })

describe("a resumed actor", () => {
  for (const [name, supervision] of Object.entries({ resume: Supervision.resume, decide: decided(() => "resume") })) {
    it.effect(`keeps the fibers of \`initial\` and of the handlers that did not crash, with ${name}`, () =>
      Effect.gen(function*() {
        const journal: Array<string> = []
        const behavior = scribe(journal, "a", { initial: () => background(journal, "first") })
        const ref = yield* ActorSystem.spawn(behavior, { supervision })
        const forking = new Do({ step: () => background(journal, "second") })
        const die = Effect.andThen(Effect.yieldNow, Effect.die("late"))
        const dying = new Do({ step: () => Effect.andThen(background(journal, "orphan"), die) })
        for (const message of [forking, crash(), dying, crash(), new Say({ word: "on" })]) {
          yield* ActorRef.tell(ref, message)
          yield* settle
        }
        expect(yield* ActorRef.ask(ref, new Count())).toBe(1)
        expect(journal).toEqual(["+a.1", "-orphan", "a.1:on"])

        yield* ActorSystem.stop(ref)
        expect(journal.slice(3)).toEqual(["-first", "-second", "-a.1"])
      }).pipe(local))
  }

  it.effect("has one decision for each crash, and a restart still ends its fibers", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const decisions: Array<Supervision.Directive> = ["resume", "restart", "resume", "stop"]
      const behavior = scribe(journal, "a", { initial: (life) => background(journal, `fiber.${life}`) })
      const ref = yield* ActorSystem.spawn(behavior, { supervision: decided(() => decisions.shift()!) })
      for (const word of ["1", "2", "3", "4"]) {
        yield* settle
        yield* ActorRef.tell(ref, crash())
        yield* settle
        journal.push(word)
      }
      expect(journal.join(" ")).toBe("+a.1 1 -fiber.1 -a.1 +a.2 2 3 -fiber.2 -a.2 4")
    }).pipe(local))
})
