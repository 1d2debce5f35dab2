import { Clock, Effect } from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"
import * as ActorTest from "synod/lab/testing/ActorTest"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"

class Ring extends Actor.Message("Ring") {}

const hour = 3_600_000

const waiting = Effect.gen(function*() {
  const probe = yield* ActorTest.probe([Ring])
  yield* Effect.forkChild(Effect.delay(ActorRef.tell(probe.ref, new Ring()), "30 hours"))
  yield* probe.expectNone("24 hours")
  expect(Math.floor((yield* Clock.currentTimeMillis) / hour)).toBe(24)
  yield* probe.expect("Ring", "24 hours")
  expect(Math.floor((yield* Clock.currentTimeMillis) / hour)).toBe(30)
  expect(yield* Effect.flip(probe.expect("Ring", "60 days"))).toMatchObject({ _tag: "Unexpected", received: undefined })
}).pipe(Effect.provide(ActorSystem.layerLocal()))

describe("a probe waits for hours, and returns when the message arrives", () => {
  it.sim("in a simulation", { seeds: 10 }, waiting)
  it.effect("on a TestClock", () => waiting)
})
