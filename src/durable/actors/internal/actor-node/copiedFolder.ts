/**
 * Pauses the store of a single node whose folder is a copy, because its source may run the same waiting work.
 *
 * A note of the store has the inode and the time of birth of its journal's folder. A rename keeps both, and a copy changes
 * both. Some file systems keep only one of them stable.
 */
import * as Effect from "effect/Effect"
import { statSync } from "node:fs"
import { join } from "node:path"
import type { Plan } from "../../../../cluster/internal/settings/plan.js"
import { actorMachine, describeFolder } from "../../../../cluster/internal/storeFolder.js"
import type { View } from "../../../../protocols/durable-actors/Rows.js"
import { markRow } from "../rows/records.js"
import { pausedStore, pauseKey } from "../rows/rowKeys.js"
import { identityIn, markCopied, note } from "../stores/lineage.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"
import { checkedFirst } from "./unusedStore.js"

const prefix = "#folder/"

/** Returns the store with the check. */
export const guardCopy = ({ hasNoFolder, isRestoring, store: place }: Plan, store: ActorStoreService) => {
  if (place._tag !== "Single" || hasNoFolder === true || isRestoring === true) return store
  const { birthtimeMs, ino } = statSync(join(place.data, `journal-${actorMachine}`))
  const own = [String(ino), String(Math.floor(birthtimeMs))]
  const key = prefix + own.join("/")

  const check = Effect.gen(function*() {
    const view = yield* store.coordinate([], [])
    const former = view.members.map(([one]) => one).filter((one) => one.startsWith(prefix))
    if (former.includes(key)) return

    const isCopy = former.some((one) => one.slice(prefix.length).split("/").every((part, i) => part !== own[i]))
    if (isCopy) {
      yield* pause(store, view)
      yield* Effect.logWarning(`synod: ${describeFolder(place.data)} is a copy, and therefore ${pausedStore}`)
    }
    const removals = former.map((one) => ({ table: "members", key: one, value: undefined }) as const)
    yield* store.coordinate([...removals, note(key, 1), ...isCopy ? yield* markCopied(view) : []], [])
  })
  return checkedFirst(store, check)
}

/** A commit needs a new epoch of its partition. The owners stay, because one may be a seal. */
const pause = (store: ActorStoreService, view: View<Uint8Array>) =>
  Effect.gen(function*() {
    const claims = view.partitions.map(({ epoch, owner }, partition) => ({ partition, epoch, owner }))
    const { partitions } = yield* store.coordinate([], claims)
    const writes = [{ table: "counters", key: pauseKey, value: markRow.encode({}) }] as const
    const batches = partitions.map(({ epoch }, partition) => ({ partition, epoch, sequence: 1, writes }))
    const verdicts = yield* store.commit(batches, identityIn(view))
    if (verdicts.every((verdict) => verdict === "Committed")) return
    return yield* new ActorStoreError({ detail: `this store is a copy, and cannot be paused: ${verdicts.join(", ")}` })
  })
