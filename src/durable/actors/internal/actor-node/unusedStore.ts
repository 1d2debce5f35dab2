/**
 * Applies the rules for a new store to one whose files or tables exist, but which no host has served and no restore has
 * filled. A first start or a restore that is killed early leaves such a store, and each actor would begin empty in it.
 *
 * Only the contents of the store can tell, and a member of a cluster cannot read them until it has a majority. So the
 * check precedes each call of `coordinate` until it has passed. Without that call a node takes no partition.
 */
import * as Effect from "effect/Effect"
import { refusal } from "../../../../cluster/internal/foundation.js"
import { describeDatabase, type Plan } from "../../../../cluster/internal/settings/plan.js"
import type { InvalidSettings } from "../../../../cluster/internal/settings/settings.js"
import { describeFolder } from "../../../../cluster/internal/storeFolder.js"
import * as Durations from "../../../../edition/time/Durations.js"
import { isUnused } from "../../../../protocols/durable-actors/Imports.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"

/** How long a start waits for the check. A node whose disk is full gets no answer, and must start to give a backup. */
const startMillis = 2_000

const causeOf = ({ store }: Plan): string =>
  `${store._tag === "Postgres" ? describeDatabase(store) : describeFolder(store.data)} has an empty store of durable ` +
  "actors that no host has served and no restore has filled"

const warningOf = (plan: Plan): string =>
  `${causeOf(plan)}, so all actors begin empty. If you expected actors there, stop the node, and check its settings ` +
  "and whether a restore has failed. SYNOD_CREATE=false forbids a new store"

const banOf = (plan: Plan, setting: string): string =>
  `${causeOf(plan)}, and ${setting} is false, so this node does not serve it. If a restore has failed, repeat it. ` +
  `For the first start of a new store, set ${setting} to true once`

/** Returns the store with the check. A node that can read the store by itself fails to start if it is forbidden. */
export const guardUnused = (
  plan: Plan,
  store: ActorStoreService
): Effect.Effect<ActorStoreService, InvalidSettings> =>
  Effect.gen(function*() {
    // the creation of a store has had its own warning or refusal
    if (plan.foundActors !== true) return store
    const ban = plan.forbiddenBy === undefined ? undefined : banOf(plan, plan.forbiddenBy)
    const findUnused = Effect.map(store.coordinate([], []), ({ partitions }) => isUnused(partitions))
    if (ban !== undefined && plan.store._tag !== "Raft") {
      const inTime = Durations.patiently(Effect.timeout(findUnused, startMillis))
      if (yield* Effect.orElseSucceed(inTime, () => false)) return yield* refusal(ban)
    }
    let [hasPassed, hasWarned] = [false, false]
    const judge = (isNew: boolean) =>
      Effect.gen(function*() {
        if (isNew && !hasWarned) {
          hasWarned = true
          yield* Effect.logWarning(`synod: ${ban ?? warningOf(plan)}`)
        }
        if (isNew && ban !== undefined) return yield* new ActorStoreError({ detail: ban })
        hasPassed = true
      })
    const coordinate: ActorStoreService["coordinate"] = (writes, claims) => {
      const call = () => store.coordinate(writes, claims)
      return Effect.suspend(() => hasPassed ? call() : findUnused.pipe(Effect.flatMap(judge), Effect.flatMap(call)))
    }
    return { ...store, coordinate }
  })
