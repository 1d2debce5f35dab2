/** Seals: all partitions belong to an owner that no host claims, so no step commits any longer. */
import * as Effect from "effect/Effect"
import { ActorArchiveError } from "../../../../../cluster/internal/backup/error.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import { isIncomplete, isSeal, moved, rolledBack } from "../../../../../protocols/durable-actors/Imports.js"
import type { View } from "../../../../../protocols/durable-actors/Rows.js"
import { markRow } from "../../rows/records.js"
import { pausedStore, pauseKey } from "../../rows/rowKeys.js"
import { eventOffsetKey, identityIn, identityKey, markCopied, note, noteIn, successorOf } from "../lineage.js"
import { inform } from "../ownNode.js"
import type { ActorStoreService } from "../types.js"
import { type Failure, incomplete, inUse, persistently, viewOf } from "./access.js"

/** A host may claim a partition first, but never gets back a sealed one. */
const maxRounds = 32

const noRoomForPause = new ActorArchiveError({
  reason: "NoRoom",
  detail: "the store is full, so it cannot be paused; raise its limit, and unseal it again"
})

const claimsOf = ({ partitions }: View<unknown>, isWanted: (owner: string) => boolean, next: string) =>
  partitions.flatMap(({ epoch, owner }, partition) => isWanted(owner) ? [{ partition, epoch, owner: next }] : [])

export const seal = (store: ActorStoreService): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    let view = yield* viewOf(store)
    for (let round = 0; round < maxRounds; round++) {
      if (view.partitions.some(({ owner }) => isIncomplete(owner))) return yield* incomplete
      const claims = claimsOf(view, (owner) => !isSeal(owner), moved)
      if (claims.length === 0) {
        yield* ObservedLog.warning("durable actors: the store is sealed for a move")
        return yield* inform(store, view.partitions)
      }
      view = yield* persistently(store.coordinate([], claims))
    }
    return yield* inUse
  })

/**
 * Leaves the store paused, because its waiting work may have run in the lost commits, or in the target of the move. A store
 * that has lost commits continues as a restored one does.
 */
export const unseal = (store: ActorStoreService): Effect.Effect<boolean, Failure> =>
  Effect.gen(function*() {
    const view = yield* viewOf(store)
    const claims = claimsOf(view, isSeal, "")
    if (claims.length === 0) return false

    const writes = [{ table: "counters", key: pauseKey, value: markRow.encode({}) }] as const
    const batches = claims.map(({ epoch, partition }) => ({ partition, epoch, sequence: 1, writes }))
    const verdicts = yield* persistently(store.commit(batches, identityIn(view)))
    if (verdicts.includes("Full")) return yield* noRoomForPause
    if (verdicts.includes("Fenced")) return yield* inUse

    const notes = view.partitions.every(({ owner }) => owner !== rolledBack) ? [] : [
      note(identityKey, yield* successorOf(identityIn(view))),
      note(eventOffsetKey, yield* successorOf(noteIn(view, eventOffsetKey))),
      ...yield* markCopied(view)
    ]
    const { partitions } = yield* persistently(store.coordinate(notes, claims))
    if (partitions.some(({ owner }) => isSeal(owner))) return yield* inUse
    yield* ObservedLog.warning(`durable actors: the store is no longer sealed, and ${pausedStore}`)
    yield* inform(store, partitions)
    return true
  })
