/** A backoff starts again only after the actor has run for a period. */
import { expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { tell } from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import { going } from "../virtualTime.js"
import { crash, local, scribe } from "./instances.js"

const kinds = ["alone", "one-for-one", "one-for-all", "rest-for-one"] as const

it.effect.each(kinds.flatMap((kind) => [0, 8].map((seconds) => ({ kind, seconds }))))(
  "law 20: neither the delay nor an `initial` that fails after $seconds s is a quiet period ($kind)",
  ({ kind, seconds }) =>
    Effect.gen(function*() {
      const starts: Array<number> = []
      const behavior = scribe([], "a", {
        initial: (instance) =>
          instance === 1 ? Effect.succeed(0) : Clock.currentTimeMillis.pipe(
            Effect.map((now) => starts.push(now / 1_000)),
            Effect.andThen(Effect.sleep(seconds * 1_000)),
            Effect.andThen(Effect.fail("down"))
          )
      })
      const backoff = Schedule.max([Schedule.exponential("4 seconds"), Schedule.recurs(4)])
      const ref = kind === "alone"
        ? yield* ActorSystem.spawn(behavior, { supervision: Supervision.restart({ backoff }) })
        : (yield* ActorSystem.spawnGroup(
          Supervision.group({ strategy: kind, backoff, children: [{ id: "a", behavior }] })
        ))
          .children.a
      yield* tell(ref, crash())
      const end = yield* Effect.forkChild(ActorSystem.await(ref))
      expect(yield* going(Effect.timeout(Fiber.join(end), "3 minutes"), 4_000)).toMatchObject({
        reason: { _tag: "Failed" }
      })
      expect(starts.slice(1).map((at, i) => at - starts[i]! - seconds)).toEqual([8, 16, 32])
    }).pipe(local)
)
