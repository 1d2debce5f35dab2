/**
 * Applies the rules for a new store to one whose files or tables exist, but which no host has served and no restore has
 * filled. A first start or a restore that is killed early leaves such a store, and each actor would begin empty in it.
 *
 * Only the contents of the store can tell, and a member of a cluster cannot read them until it has a majority. So the
 * check precedes each call of `coordinate` until it has passed. Without that call a node takes no partition.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { refusal } from "../../../../cluster/internal/foundation.js"
import { refusalOfNewStore } from "../../../../cluster/internal/settings/ban.js"
import { describeDatabase, type Plan } from "../../../../cluster/internal/settings/plan.js"
import type { InvalidSettings } from "../../../../cluster/internal/settings/settings.js"
import { describeFolder } from "../../../../cluster/internal/storeFolder.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { isUnused } from "../../../../protocols/durable-actors/Imports.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"

/** How long a start waits for the check. A node whose disk is full gets no answer, and must start to give a backup. */
const startMillis = 2_000

const causeOf = ({ store }: Plan): string =>
  `${store._tag === "Postgres" ? describeDatabase(store) : describeFolder(store.data)} has an empty store of durable ` +
  "actors that no host has served and no restore has filled"

/** Returns the store with the check. A node that can read the store by itself fails to start if it is forbidden. */
export const guardUnused = (
  plan: Plan,
  store: ActorStoreService
): Effect.Effect<ActorStoreService, InvalidSettings> =>
  Effect.gen(function*() {
    // the creation of a store has had its own check
    if (plan.foundActors !== true || plan.ban === undefined) return store
    const ban = refusalOfNewStore(causeOf(plan), plan.ban, "If a restore has failed, repeat it. ")
    const findUnused = Effect.map(store.coordinate([], []), ({ partitions }) => isUnused(partitions))
    if (plan.store._tag !== "Raft") {
      const inTime = Effect.timeout(findUnused, startMillis)
      if (yield* Effect.orElseSucceed(inTime, () => false)) return yield* refusal(ban)
    }
    const warn = yield* Effect.cached(ObservedLog.warning(`synod: ${ban}`))
    const refuse = Effect.andThen(warn, new ActorStoreError({ detail: ban }))
    return checkedFirst(store, Effect.flatMap(findUnused, (isNew) => isNew ? refuse : Effect.void))
  })

/** Returns a store that runs a check before each call of `coordinate`, until that has passed. */
export const checkedFirst = (
  store: ActorStoreService,
  check: Effect.Effect<void, ActorStoreError>
): ActorStoreService => {
  let hasPassed = false
  const once = Effect.map(Effect.suspend(() => hasPassed ? Effect.void : check), () => {
    hasPassed = true
  })
  const pass = Semaphore.makeUnsafe(1).withPermits(1)(once)
  const coordinate: ActorStoreService["coordinate"] = (writes, claims) => {
    const call = () => store.coordinate(writes, claims)
    return Effect.suspend(() => hasPassed ? call() : Effect.flatMap(pass, call))
  }
  return { ...store, coordinate }
}
