/**
 * The requests of entities, without a dependency on @effect/rpc.
 *
 * @internal
 */
import type * as Entity from "effect/cluster/Entity"
import type * as Context from "effect/Context"

/** Any request of an entity. */
export type AnyRpc = Entity.Any extends Entity.Entity<string, infer Rpcs> ? Rpcs : never

/** Every request has annotations, although its general type does not say so. */
export const annotationsOf = (rpc: AnyRpc): Context.Context<never> =>
  (rpc as AnyRpc & { readonly annotations: Context.Context<never> }).annotations
