/**
 * A type of actors that belongs to Synod can bring services along, as the engine of workflows does. The node gives them to its
 * handlers and jobs, and its layer provides them. A layer of its own could not do both: the jobs of actors need the engine, and
 * the engine needs the node.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Node } from "./node.js"
import type { Listed, PoolOptions } from "./partition/Environment.js"
import { typeOf } from "./schemas/ActorType.js"
import type { Code, Type } from "./types.js"

export interface Ground {
  /** A model check has another node for each task. */
  readonly node: Effect.Effect<Node>
  /** True in a model check, which must not store the time, because each value of it would be another state. */
  readonly isCheck: boolean
}

export interface Attachment {
  readonly pool: PoolOptions
  readonly servicesOn: (ground: Ground) => Context.Context<never>
}

/**
 * The services that a node provides because this is in its list.
 *
 * @since 0.5.0
 * @category models
 */
export type Provided<T> = T extends { readonly _Provides: () => infer Services } ? Services : never

type Entry = Type<never> & { readonly attachment?: Attachment }

export const listedOf = ({ attachment, declared }: Entry, code: Code | undefined): Listed => (
  { type: typeOf(declared), code, pool: attachment?.pool }
)

export const attachedServices = (list: ReadonlyArray<Entry>, ground: Ground): Context.Context<never> =>
  list.reduce(
    (all, { attachment }) => attachment === undefined ? all : Context.merge(all, attachment.servicesOn(ground)),
    Context.empty()
  )
