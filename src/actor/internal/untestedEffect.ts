/**
 * The check of a minor version of Effect that Synod was not tested with. It precedes the opening of a real folder,
 * database or port. A simulation must not reach it, because it waits for an import.
 */
import * as Effect from "effect/Effect"

/** The package for Effect 3 accepts only the tested minor version. */
export const checkUntestedEffect: Effect.Effect<void> = Effect.void
