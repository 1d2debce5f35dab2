/** The virtual actors in the list of a node. They share its partitions and its rounds with the store, and nothing else. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NetworkJoinError } from "../../../network/NetworkError.js"
import type { start, Tenant } from "../../../virtual/internal/start.js"
import type { Type } from "../../../virtual/internal/types.js"
import type { Settings } from "./settings.js"
import { ActorStore } from "./stores/types.js"

/** The services that the handlers of a virtual type need. */
export type VirtualNeeds<T> = T extends { readonly isSingleton: boolean; readonly _Needs?: infer R }
  ? Exclude<R, undefined>
  : never

export const isVirtualType = (entry: object): entry is Type<never> => "virtual" in entry

/** Throws for a virtual type. It is for functions whose types accept only durable ones. */
export const assertDurable = (type: { readonly name: string }, remedy: string): void => {
  if (isVirtualType(type)) throw new TypeError(`${type.name} is a virtual actor, and not a durable one. ${remedy}`)
}

/** Returns undefined if the list has none. */
export const startVirtual = (
  types: ReadonlyArray<Type<never>>,
  { lostAfter, tracing }: Settings,
  isHost: boolean
): Effect.Effect<Tenant | undefined, NetworkJoinError, ActorStore | Scope.Scope> =>
  Effect.flatMap(ActorStore, ({ isExclusive = false, isSingle = false, network, node, partitions }) => {
    const [first] = types as ReadonlyArray<Type<never> & { readonly start: typeof start }> // each carries it
    const ground = { node, network, partitions, lostAfter, tracing, isHost, isExclusive: isExclusive || isSingle }
    return first?.start(types.map(({ virtual }) => virtual), ground) ?? Effect.undefined
  })
