/**
 * What a node knows of a `TransactionalStore` beyond `Participant`.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import type { Participant, Transient } from "../../AtomicCommit.js"

/** The id of a journal, and the number of its last durable frame. */
export interface Mark {
  readonly journal: number
  readonly position: number
}

export interface OwnStore {
  /** Why the store has stopped for good, if it has. */
  readonly halt: Effect.Effect<string | undefined>
  /** Present if the data are on the node's disk. */
  readonly local?: {
    readonly mark: () => Mark
    readonly crash: (defect: unknown) => Effect.Effect<void>
    /** Runs before each read. The node sets it. */
    admission: Effect.Effect<void, Transient>
  }
}

export const ownStoreKey = Symbol("synod/own store")

export const ownStoreOf = (
  one: (Participant<never> & { readonly [ownStoreKey]?: OwnStore }) | undefined
): OwnStore | undefined => one?.[ownStoreKey]
