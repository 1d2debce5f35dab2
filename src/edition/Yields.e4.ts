/** @internal */
import type * as Effect from "effect/Effect"

export type Yielded<E, R> = Effect.Effect<unknown, E, R>
