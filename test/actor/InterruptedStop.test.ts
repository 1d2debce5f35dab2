/** A signal that arrives during a stop does not cut the stop short. */
import { Effect, Fiber } from "effect"
import { Actor, ActorSystem } from "synod"
import { expect, it } from "vitest"
import { simulate } from "../lab/testing/nodesSupport.js"

it("an actor system stops all its actors if its fiber is interrupted meanwhile", () =>
  simulate(Effect.gen(function*() {
    let stopped = 0
    class Go extends Actor.Message("Go", {}) {}
    const initial = () => Effect.addFinalizer(() => Effect.delay(Effect.sync(() => stopped++), 20))
    const Slow = Actor.make("Slow", { messages: [Go], initial }).on({ Go: () => {} })
    const program = Effect.provide(Effect.repeat(ActorSystem.spawn(Slow), { times: 2 }), ActorSystem.layerLocal())
    yield* Effect.delay(Fiber.interrupt(yield* Effect.forkChild(program)), 10)
    expect(stopped).toBe(3)
  })))
