/** The declarations of virtual actors, and what they need of the node that places them. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Reason } from "../../actor/DeathWatch.js"
import type { CellOptions } from "../../actor/internal/Cell.js"
import type { ActorRef, ActorSystem, Definition } from "../../actor/internal/types.js"

/**
 * A type of virtual actors that handle messages `M`. It is enough for sending to them.
 *
 * @since 0.10.0
 * @category models
 */
export interface Type<in M> {
  readonly name: string
  /** @internal */
  readonly virtual: Declared
  /** These fields exist in the type only. */
  readonly _M?: (message: M) => void
  readonly _Provides: () => VirtualActors | ActorSystem
}

/**
 * A type of virtual actors with its handlers, which require the services `R`.
 *
 * @since 0.10.0
 * @category models
 */
export interface Behavior<in M, out R = never> extends Type<M> {
  readonly hasHandlers: true
  readonly _Needs?: R
}

export interface Declared {
  readonly name: string
  readonly isSingleton: boolean
  readonly messages: Definition["messages"]
  readonly initial: Definition["initial"]
  /** The cell has no `stopping` of its own, because one cell can serve several activations of an id in turn. */
  readonly stopping: ((state: never, reason: Reason, self: never) => unknown) | undefined
  readonly handlers: Definition["handlers"] | undefined
  readonly options: CellOptions
  readonly sleepMillis: number
  readonly maxActive: number
}

/**
 * The virtual actors as one node sees them. Its members are internal: use the functions of `VirtualActor`.
 *
 * @since 0.10.0
 * @category models
 */
export interface Node {
  /** @internal */
  readonly refOf: (type: string, id: string) => Effect.Effect<ActorRef<never>>
}

/**
 * A node provides this service if its list has a type of virtual actors.
 *
 * @since 0.10.0
 * @category tags
 */
export class VirtualActors extends Context.Service<VirtualActors, Node>()("synod/VirtualActors") {}

/** What a node reports of one type. */
export interface Census {
  readonly type: string
  readonly active: number
  /** The messages in their mailboxes. */
  readonly waiting: number
  /** The activations that a crash or their `initial` has ended. */
  readonly crashes: number
}
