/** Seals: all partitions belong to an owner that no host claims, so no step commits any longer. */
import * as Effect from "effect/Effect"
import { isIncomplete, isSeal, moved, rolledBack } from "../../../../../protocols/durable-actors/Imports.js"
import type { View } from "../../../../../protocols/durable-actors/Rows.js"
import { eventOffsetKey, identityIn, identityKey, note, noteIn, successorOf } from "../lineage.js"
import { inform } from "../ownNode.js"
import type { ActorStoreService } from "../types.js"
import { type Failure, incomplete, inUse, persistently, viewOf } from "./access.js"

/** A host may claim a partition first, but never gets back a sealed one. */
const maxRounds = 32

const claimsOf = ({ partitions }: View<unknown>, isWanted: (owner: string) => boolean, next: string) =>
  partitions.flatMap(({ epoch, owner }, partition) => isWanted(owner) ? [{ partition, epoch, owner: next }] : [])

export const seal = (store: ActorStoreService): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    let view = yield* viewOf(store)
    for (let round = 0; round < maxRounds; round++) {
      if (view.partitions.some(({ owner }) => isIncomplete(owner))) return yield* incomplete
      const claims = claimsOf(view, (owner) => !isSeal(owner), moved)
      if (claims.length === 0) {
        yield* Effect.logWarning("durable actors: the store is sealed for a move")
        return yield* inform(store, view.partitions)
      }
      view = yield* persistently(store.coordinate([], claims))
    }
    return yield* inUse
  })

/** A store that has lost commits continues as a restored one does. */
export const unseal = (store: ActorStoreService): Effect.Effect<boolean, Failure> =>
  Effect.gen(function*() {
    const view = yield* viewOf(store)
    const claims = claimsOf(view, isSeal, "")
    if (claims.length === 0) return false
    const notes = view.partitions.every(({ owner }) => owner !== rolledBack) ? [] : [
      note(identityKey, yield* successorOf(identityIn(view))),
      note(eventOffsetKey, yield* successorOf(noteIn(view, eventOffsetKey)))
    ]
    const { partitions } = yield* persistently(store.coordinate(notes, claims))
    if (partitions.some(({ owner }) => isSeal(owner))) return yield* inUse
    yield* Effect.logWarning("durable actors: the store is no longer sealed")
    yield* inform(store, partitions)
    return true
  })
