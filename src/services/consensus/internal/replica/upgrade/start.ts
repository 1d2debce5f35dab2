/**
 * What a replica does about an edit of its Schemas when it starts.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { RecoveryFailed } from "../../../../../node/NodeError.js"
import { Storage } from "../../../../../storage/Storage.js"
import type { StorageFailed } from "../../../../../storage/StorageError.js"
import type { Settings } from "../algorithm.js"
import type { Machine } from "../machine.js"
import { parse, partOf } from "./descriptions.js"
import { uncoveredEdits } from "./edits.js"
import { journalShelf, type KeptState, type Shelf, type ShelfError } from "./KeptStates.js"
import type { Layout } from "./layout.js"

/** The kept states of a replica, in their place. */
export interface Keeping {
  /** Completes when all are durable. */
  readonly save: Effect.Effect<void, RecoveryFailed | StorageFailed>
  readonly all: Effect.Effect<ReadonlyArray<KeptState>, ShelfError>
}

/** They are in a journal of the node, unless its algorithm has a `shelf`. */
export const keepingOf = (
  { layout: { kept }, shelf }: { readonly layout: Layout; readonly shelf?: Shelf<ShelfError> },
  own: Pick<Settings, "cluster" | "node"> & { readonly journal: string }
): Effect.Effect<Keeping, never, Storage> =>
  Effect.map(Storage, (storage) => {
    const place = shelf ?? journalShelf(storage, own)
    return {
      all: kept.all(place),
      save: Effect.mapError(kept.save(place), (cause) =>
        cause._tag === "StorageFailed" ? cause : new RecoveryFailed({
          node: own.node,
          detail: `the state has a field that this release lacks, and cannot be kept aside: ${cause.message}`,
          cause
        }))
    }
  })

/**
 * Returns the warnings about edits that need a new version and have none. A release whose `apply` returns no new value is
 * correct without one, so it starts.
 */
export const unversionedEdits = <S, C, R>(
  { version = 1 }: Machine<S, C, R>,
  { previous, text }: Pick<Layout, "previous" | "text">,
  inForce: number | undefined,
  isSigned: boolean
): ReadonlyArray<string> => {
  if (previous === undefined || version !== inForce) return []
  const [old, next] = [parse(previous), parse(text)]
  const parts = [["result", old.result, next.result], ["state", partOf(old, version), partOf(next, version)]] as const
  return parts.flatMap(([part, before, after]) =>
    before === null || after === null || before === after
      ? []
      : uncoveredEdits(part, before, after, isSigned)
        .map(({ message }) => `${part}: ${message}`)
  )
}
