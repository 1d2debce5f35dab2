/**
 * Pauses a store whose folders are copies, because its source may run the same waiting work.
 *
 * For each member, a note of the store has the signs of its journal's folder, which a rename keeps and a copy changes.
 *
 * One member with another folder may only have moved to another disk. So it notes its doubt, and takes no partition until a
 * majority is in doubt, which pauses the store, or until it sees a heartbeat, which only a member without a doubt has.
 */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import type { Plan } from "../../../../cluster/internal/settings/plan.js"
import { actorMachine, describeFolder } from "../../../../cluster/internal/storeFolder.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { isHost } from "../../../../protocols/durable-actors/Imports.js"
import type { View } from "../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../time/Durations.js"
import { hostsIn } from "../hosts/notes.js"
import { markRow } from "../rows/records.js"
import { hashed, pausedStore, pauseKey } from "../rows/rowKeys.js"
import { identityIn, keysIn, markCopied, note } from "../stores/lineage.js"
import { replicasOf } from "../stores/replicas.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"
import { copiedFrom, signsOf } from "./folderSigns.js"
import { checkedFirst } from "./unusedStore.js"

const prefix = "#folder/"
const prefixOf = (member: string): string => `${prefix}${hashed(member)}/`
const doubtOf = (member: string): string => `${prefixOf(member)}doubt`

/** A member in doubt looks this often, and at most this many times, because no other member may host actors. */
const lookMillis = 250
const maxLooks = 120

const beatsIn = (view: View<Uint8Array>) => hostsIn(view).map(({ beat, id }) => `${id}/${beat}`)

/** Returns the store with the check. */
export const guardCopy = ({ hasNoFolder, id, isRestoring, store: place }: Plan, store: ActorStoreService) => {
  if (place._tag === "Postgres" || hasNoFolder === true || isRestoring === true) return store
  const own = signsOf(join(place.data, `journal-${actorMachine}`))
  const key = prefixOf(id) + own.parts.join("/")
  const signOfCopy = (view: View<Uint8Array>) =>
    keysIn(view, prefixOf(id)).filter((former) => former !== doubtOf(id))
      .flatMap((former) => copiedFrom(own, former.slice(prefixOf(id).length).split("/")) ?? []).at(0)

  /** Replaces the notes that begin with `start` by that of this folder. */
  const accept = (view: View<Uint8Array>, start: string) => {
    const former = keysIn(view, start)
    if (former.length === 1 && former[0] === key) return Effect.void
    const removals = former.filter((one) => one !== key).map((one) => note(one, undefined))
    return Effect.asVoid(store.coordinate([...removals, note(key, 1)], []))
  }

  let looks = 0
  const check = Effect.gen(function*() {
    let view = yield* store.coordinate([], [])
    if (signOfCopy(view) !== undefined) view = yield* store.coordinate([note(doubtOf(id), 1)], [])
    const beats = new Set(beatsIn(view))

    // the member that pauses the store ends the doubts of all
    for (let sign = signOfCopy(view); sign !== undefined; sign = signOfCopy(view)) {
      if (yield* isMajorityInDoubt(store, view)) {
        yield* pause(store, view)
        const news = `${describeFolder(place.data)} is a copy, because ${sign.sentence}`
        yield* ObservedLog.warning(`synod: ${news}. Therefore ${pausedStore}`)
        return yield* accept(view, prefix)
      }
      if (looks++ >= maxLooks || beatsIn(view).some((beat) => !beats.has(beat))) break
      yield* Durations.sleep(lookMillis)
      view = yield* store.coordinate([], [])
    }
    yield* accept(view, prefixOf(id))
  })
  return checkedFirst(store, check)
}

const isMajorityInDoubt = (store: ActorStoreService, view: View<Uint8Array>) =>
  Effect.map(replicasOf(store)!.status, ({ members }) => { // a store in a folder is replicated
    const voters = members.filter(({ role }) => role !== "learner")
    return 2 * voters.filter(({ node }) => keysIn(view, doubtOf(node)).length > 0).length > voters.length
  })

/**
 * A commit needs an epoch of its partition that no host uses, so the hosts lose their partitions. A seal stays. The store is first
 * marked as a copy, because another member that pauses it at the same time may begin to serve before this one has finished.
 */
const pause = (store: ActorStoreService, view: View<Uint8Array>) =>
  Effect.gen(function*() {
    const claims = view.partitions.map(({ epoch, owner }, partition) => (
      { partition, epoch, owner: isHost(owner) ? "" : owner }
    ))
    const { partitions } = yield* store.coordinate(yield* markCopied(view), claims)
    const failure = (cause: string) =>
      new ActorStoreError({ detail: `this store is a copy, and cannot be paused: ${cause}` })
    if (partitions.some(({ owner }) => isHost(owner))) return yield* failure("a host has taken a partition")

    const writes = [{ table: "counters", key: pauseKey, value: markRow.encode({}) }] as const
    const batches = claims.map(({ epoch, partition }) => ({ partition, epoch: epoch + 1, sequence: 1, writes }))
    const verdicts = yield* store.commit(batches, identityIn(view))
    if (verdicts.some((verdict) => verdict !== "Committed")) return yield* failure(verdicts.join(", "))
  })
