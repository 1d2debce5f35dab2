/** The result of `Actor.reply`. It has the type id of an Effect, so that one test tells both from a state. */
import * as Effect from "effect/Effect"

export class Answered<A, S> {
  constructor(readonly value: A, readonly next: S) {}
}

Object.defineProperty(Answered.prototype, Effect.TypeId, { value: undefined })
