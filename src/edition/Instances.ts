/** @internal */
import type * as Context from "effect/Context"
import type * as Layer from "effect/Layer"

/** Keeps a layer from reusing the instance of an enclosing program on another foundation. Effect 3 never does that. */
export const onEach = <I, S extends object, A, E, R>(
  _foundation: Context.Tag<I, S>,
  layer: Layer.Layer<A, E, R>
): Layer.Layer<A, E, I | R> => layer
