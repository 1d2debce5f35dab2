/**
 * Effect 3 never releases a layer if its build is interrupted just as a second user takes it. `Layer.provideMerge` uses
 * its base twice, so the base can run on after a failed start.
 *
 * @internal
 */
import * as Layer from "effect/Layer"

/** As `Layer.provideMerge`, with one use of `base`. */
export const provideMerge = <A, E, R, B, E2, R2>(
  self: Layer.Layer<A, E, R>,
  base: Layer.Layer<B, E2, R2>
): Layer.Layer<A | B, E | E2, Exclude<R, B> | R2> =>
  Layer.flatMap(base, (services) => Layer.provideMerge(self, Layer.succeedContext(services)))
