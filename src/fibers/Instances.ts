/**
 * Instances of layers. Effect reuses those of an enclosing program, which would let two nodes share their state.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"

/** Gives a layer one instance for each instance of the service `foundation`. */
export const onEach = <I, S extends object, A, E, R>(
  foundation: Context.Key<I, S>,
  layer: Layer.Layer<A, E, R>
): Layer.Layer<A, E, I | R> => {
  const layers = new WeakMap<S, Layer.Layer<A, E, R>>()
  return Layer.fromBuild((memoMap, scope) =>
    Effect.flatMap(Effect.service(foundation), (service) => {
      const own: Layer.Layer<A, E, R> = layers.get(service) ?? Layer.effectContext(buildFresh(layer))
      layers.set(service, own)
      return Layer.buildWithMemoMap(own, memoMap, scope)
    })
  )
}

/** Builds a new instance of a layer. `Layer.build` would reuse the layers that an enclosing build has made. */
export const buildFresh = <A, E, R>(
  self: Layer.Layer<A, E, R>
): Effect.Effect<Context.Context<A>, E, R | Scope.Scope> =>
  Effect.flatMap(Effect.scope, (scope) => Layer.buildWithMemoMap(self, Layer.makeMemoMapUnsafe(), scope)).pipe(
    Effect.map((services) => Context.omit(Layer.CurrentMemoMap)(services) as Context.Context<A>) // it is no part of A
  )
