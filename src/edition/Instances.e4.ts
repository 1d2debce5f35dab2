/** @internal */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { build } from "./effect/Layer.js"

/** Effect 4 reuses the instances of an enclosing program by their layer. So each foundation gets a layer of its own. */
export const onEach = <I, S extends object, A, E, R>(
  foundation: Context.Key<I, S>,
  layer: Layer.Layer<A, E, R>
): Layer.Layer<A, E, I | R> => {
  const layers = new WeakMap<S, Layer.Layer<A, E, R>>()
  return Layer.fromBuild((memoMap, scope) =>
    Effect.flatMap(Effect.service(foundation), (service) => {
      const own: Layer.Layer<A, E, R> = layers.get(service) ?? Layer.effectContext(build(layer))
      layers.set(service, own)
      return Layer.buildWithMemoMap(own, memoMap, scope)
    })
  )
}
