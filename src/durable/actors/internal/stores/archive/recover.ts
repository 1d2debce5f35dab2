/**
 * Lets a store continue after the tools of its database have taken it back to an earlier moment.
 * It also serves a copy that `../postgres/home.ts` cannot recognize.
 *
 * The store is sealed first, as by a host that has noticed the loss. If this is interrupted, no host serves until it has
 * run again.
 */
import * as Effect from "effect/Effect"
import { ActorArchiveError } from "../../../../../cluster/internal/backup/error.js"
import { isIncomplete, moved, obstacleOf, rolledBack } from "../../../../../protocols/durable-actors/Imports.js"
import { isNote } from "../../../../../protocols/durable-actors/Rows.js"
import { note } from "../lineage.js"
import type { ActorStoreService } from "../types.js"
import { claim, type Failure, idle, incomplete, inUse, viewOf } from "./access.js"
import { unseal } from "./seal.js"

const hostsRun = new ActorArchiveError({
  reason: "InUse",
  detail: "hosts are running on this store. Stop all of them, and run this command again"
})

/** Pauses all jobs and reminders, gives the store a new identity, and makes the numbers of its events jump. */
export const recover = (store: ActorStoreService): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const before = yield* Effect.mapError(idle(store), (error) => error === inUse ? hostsRun : error)
    if (before.some(({ owner }) => isIncomplete(owner))) return yield* incomplete
    // its successor may serve
    if (before.some(({ owner }) => owner === moved)) {
      return yield* new ActorArchiveError({ reason: "InUse", detail: obstacleOf(moved) })
    }
    const view = yield* viewOf(store)
    // the new hosts would otherwise wait for those that ran at the recovered moment
    const formerHosts = view.members.flatMap(([key]) => isNote(key) ? [] : [note(key, undefined)])
    yield* claim(store, before, rolledBack, undefined, formerHosts)
    if (!(yield* unseal(store))) return yield* inUse
  })
