/** One `TestClock.adjust` lets actors do all that is due in that time, each at its own instant. */
import { expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as TestClock from "effect/testing/TestClock"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"

class Tick extends Actor.Message("Tick") {}

const local = Effect.provide(ActorSystem.layerLocal())

const stamp = (seconds: Array<number>) => Effect.map(Clock.currentTimeMillis, (now) => seconds.push(now / 1_000))

for (const yields of [0, 20]) {
  it.effect(`a timer ticks in each second, if its handler yields ${yields} times`, () =>
    Effect.gen(function*() {
      const ticks: Array<number> = []
      yield* ActorSystem.spawn(
        Actor.make("ticker", {
          messages: [Tick],
          initial: (self) => (self.timers.every("tick", "1 second", new Tick()), 0)
        }).on({ Tick: () => Effect.andThen(Effect.replicateEffect(Effect.yieldNow, yields), stamp(ticks)) })
      )
      yield* TestClock.adjust("5 seconds")
      expect(ticks).toEqual([1, 2, 3, 4, 5])
    }).pipe(local))
}

it.effect("each backoff ends in its second", () =>
  Effect.gen(function*() {
    const starts: Array<number> = []
    const ref = yield* ActorSystem.spawn(
      Actor.make("crasher", { messages: [Tick], initial: () => stamp(starts) }).on({ Tick: () => Effect.die("boom") }),
      { supervision: Supervision.restart({ intensity: 20, backoff: Schedule.spaced("1 second") }) }
    )
    yield* Effect.replicateEffect(ActorRef.tell(ref, new Tick()), 4)
    yield* TestClock.adjust("10 seconds")
    expect(starts).toEqual([0, 1, 2, 3, 4])
  }).pipe(local))
