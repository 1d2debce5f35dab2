import type * as Context from "effect/Context"
import * as Layer from "effect/Layer"

/** The layer whose services `change` has replaced. */
export const changing = <A, E, R, B>(
  layer: Layer.Layer<A, E, R>,
  change: (services: Context.Context<A>) => Context.Context<B>
): Layer.Layer<B, E, R> => Layer.flatMap(layer, (services) => Layer.succeedContext(change(services)))
