/** Crashes of an actor that drains its mailbox. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import { crash, Do, listen, local, pass, Say, scribe, settle } from "./instances.js"

/** Returns what became of the message behind a crash. The crash comes after one second. */
const outcome = (
  kind: "restart" | "resume" | "one-for-one" | "one-for-all",
  stopAt: number,
  delay: number,
  intensity = 3
) =>
  Effect.gen(function*() {
    const journal: Array<string> = []
    const letters = yield* listen((system) => system.deadLetters)
    const behavior = scribe(journal, "a", {
      initial: (_, self) => Effect.orDie(Effect.as(self.spawn(scribe([], "child")), 0))
    })
    const [limits, drain] = [{ backoff: Schedule.spaced(delay), intensity }, "process"] as const
    const supervision = kind === "resume" ? Supervision.resume : Supervision.restart(limits)
    const { children: { a }, ref } = kind === "restart" || kind === "resume"
      ? yield* Effect.map(ActorSystem.spawn(behavior, { drain, supervision }), (a) => ({ ref: a, children: { a } }))
      : yield* ActorSystem.spawnGroup(
        Supervision.group({ ...limits, strategy: kind, children: [{ id: "a", behavior, drain }] })
      )
    yield* ActorRef.tell(a, new Do({ step: (n) => Effect.as(Effect.sleep(1_000), n) }))
    yield* Effect.all([ActorRef.tell(a, crash()), ActorRef.tell(a, new Say({ word: "last" })), settle])
    const stop = yield* Effect.forkChild(Effect.delay(ActorSystem.stop(ref), stopAt))
    yield* Effect.repeat(pass(500), { times: 14 })
    yield* Fiber.join(stop)
    return [
      ...journal.filter((line) => line.endsWith("last")).map(() => "handled"),
      ...letters.slice(1).map(({ reason }) => reason)
    ]
  }).pipe(Effect.scoped, local)

describe.each(["restart", "resume", "one-for-one", "one-for-all"] as const)("law 46 with %s", (kind) => {
  const gives = (says: string, expected: string, run: ReturnType<typeof outcome>) =>
    it.effect(says, () => Effect.map(run, (found) => expect(found).toEqual([expected])))

  gives("a drain outlasts a crash", "handled", outcome(kind, 500, 1_000))
  if (kind === "resume") return
  gives("a drain waits for a restart that has begun", "handled", outcome(kind, 1_500, 1_000))
  gives("the deadline of a drain ends a backoff", "terminated", outcome(kind, 500, 60_000))
  gives("so it does if the backoff began first", "terminated", outcome(kind, 1_500, 60_000))
  gives("the limit of restarts ends a drain", "terminated", outcome(kind, 500, 1_000, 0))
})
