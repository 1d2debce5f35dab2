/** @internal */
import type * as Effect from "effect/Effect"

/** What a generator yields for `yield* effect`. */
export type Yielded<E, R> = Effect.Effect<unknown, E, R>
