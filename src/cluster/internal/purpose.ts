import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"

/**
 * Says that the layers of an application are built for something other than serving. For a `test` its actors run in memory. For a
 * `deploy check` its node reads the real store, and hosts no actor.
 */
export class Purpose extends Context.Service<Purpose, "test" | "deploy check">()("synod/internal/Purpose") {}

export const purpose = Effect.map(Effect.serviceOption(Purpose), Option.getOrUndefined)
