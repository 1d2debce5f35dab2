import { describe, expect, it } from "@effect/vitest"
import { Deferred, Effect, Option, type Tracer } from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"

class Turn extends Actor.Message("Turn") {}

/** The number of spans that a span keeps in memory. */
const lengthOf = (span: Tracer.AnySpan | undefined): number =>
  span === undefined ? 0 : 1 + lengthOf(span._tag === "Span" ? Option.getOrUndefined(span.parent) : undefined)

describe("an endless exchange of traced messages", () => {
  it.effect("is one unbroken trace, of which a bounded part stays in memory", () =>
    Effect.gen(function*() {
      const done = yield* Deferred.make<void>()
      const spans: Array<Tracer.Span> = []
      const Player = Actor.make("Player", { messages: [Turn], initial: () => 0 }).on((self) => ({
        Turn: () =>
          Effect.flatMap(Effect.orDie(Effect.currentSpan), (span) =>
            Effect.as(
              spans.push(span) < 300 ? ActorRef.tell(self.ref, new Turn()) : Deferred.succeed(done, undefined),
              0
            ))
      }))
      const player = yield* ActorSystem.spawn(Player)
      yield* Effect.withSpan(ActorRef.tell(player, new Turn()), "first")
      yield* Deferred.await(done)

      expect(Math.max(...spans.map(lengthOf))).toBeLessThan(40)
      expect(
        new Set(spans.map(({ traceId }) => traceId)).size
      ).toBe(1)
      const parents = spans.slice(1).map(({ parent }) => Option.getOrThrow(parent).spanId)
      expect(parents).toEqual(spans.slice(0, -1).map(({ spanId }) => spanId))
    }).pipe(Effect.provide(ActorSystem.layerLocal({ tracing: true }))))
})
