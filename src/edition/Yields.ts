/** @internal */
import type * as Effect from "effect/Effect"
import type { YieldWrap } from "effect/Utils"

/** What a generator yields for `yield* effect`. */
export type Yielded<E, R> = YieldWrap<Effect.Effect<unknown, E, R>>
