import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"

export * from "effect/Layer"
export {
  effect as scoped,
  effectContext as scopedContext,
  effectDiscard as scopedDiscard,
  unwrap as unwrapEffect,
  unwrap as unwrapScoped
} from "effect/Layer"

/** Builds a new instance. Effect 4 would reuse the layers that an enclosing build has made. */
export const build = <A, E, R>(self: Layer.Layer<A, E, R>): Effect.Effect<Context.Context<A>, E, R | Scope.Scope> =>
  Effect.flatMap(Effect.scope, (scope) => Layer.buildWithMemoMap(self, Layer.makeMemoMapUnsafe(), scope)).pipe(
    Effect.map((services) => Context.omit(Layer.CurrentMemoMap)(services) as Context.Context<A>) // it is no part of A
  )

export const mapError = <A, E, R, E2>(self: Layer.Layer<A, E, R>, f: (error: E) => E2): Layer.Layer<A, E2, R> =>
  Layer.catch(self, (error) => Layer.effectContext<A, E2, never>(Effect.fail(f(error))))
