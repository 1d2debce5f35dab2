/** Reaches the actor of a queue. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { AnyRequest, Success, Tagged } from "../../../../actor/Actor.js"
import { call, type CallOptions, type Target } from "../../../actors/internal/calls/calls.js"
import { CurrentOrigin } from "../../../actors/internal/step/Origin.js"
import { keyless } from "../run/calls.js"

/** The call of a handler keeps its origin, which lets it follow the earlier steps of its actor. */
export const ask = <Q extends Tagged & AnyRequest>(
  target: Target,
  request: Q,
  options?: CallOptions
): Effect.Effect<Success<Q>, Error> =>
  Effect.flatMap(Effect.serviceOption(CurrentOrigin), (found) => {
    const once = call(target, request, "ask", { ...options, eachAttempt: true }) as Effect.Effect<Success<Q>, Error> // its Schema has decoded it
    const origin = Option.getOrUndefined(found)
    return origin === undefined || origin.isOfStep ? once : Effect.provideService(once, CurrentOrigin, keyless(origin))
  })
