/** A state that is an Effect would be run when a handler returns it. Types refuse it, and so does the start. */
import { expect, it } from "@effect/vitest"
import { Cause, Effect, Exit, Option, Result } from "effect"
import { Actor, ActorSystem } from "synod"

const spawning = (initial) =>
  ActorSystem.spawn(Actor.make("Holder", { messages: [], initial }).on({})).pipe(
    Effect.matchCause({ onSuccess: () => "started", onFailure: Cause.pretty }),
    Effect.provide(ActorSystem.layerLocal())
  )

const refusal = expect.stringMatching(/the state of Holder is an Effect.*Wrap the value in an object/)

it.effect("an actor does not start with a state that would be run", () =>
  Effect.gen(function*() {
    for (const state of [Option.some(1), Option.none(), Result.succeed(1), Result.fail(1)]) {
      const expected = Effect.isEffect(state) ? refusal : "started"
      expect(yield* spawning(() => state)).toEqual(expected)
      expect(yield* spawning(() => Effect.succeed(state))).toEqual(expected)
      expect(yield* spawning(() => Effect.succeed({ state }))).toBe("started")
    }
    expect(yield* spawning(() => Effect.succeed(Exit.succeed(1)))).toEqual(refusal)
  }))
