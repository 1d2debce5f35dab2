/** A schema records the name of its cluster, as a folder does. Notes hold only numbers, so the name is in the key. */
import * as Effect from "effect/Effect"
import { clusterKeyOf, clusterKeyPrefix, ofOtherCluster } from "../../../../cluster/internal/clusterName.js"
import { InvalidSettings } from "../../../../cluster/internal/settings/settings.js"
import { isUnused } from "../../../../protocols/durable-actors/Imports.js"
import { keysIn, note } from "../stores/lineage.js"
import type { ActorStoreError, ActorStoreService } from "../stores/types.js"

export const recordCluster = (
  store: ActorStoreService,
  cluster: string
): Effect.Effect<void, ActorStoreError | InvalidSettings> =>
  Effect.gen(function*() {
    const own = clusterKeyOf(cluster)
    const view = yield* store.coordinate([], [])
    const known = keysIn(view, clusterKeyPrefix)
    if (known.includes(own)) return
    const keys = known.length > 0 ? known : keysIn(yield* store.coordinate([note(own, 1)], []), clusterKeyPrefix)
    const other = keys.find((key) => key !== own)
    if (other === undefined) {
      if (isUnused(view.partitions)) yield* Effect.logInfo("synod: the store is new and empty")
      return
    }
    // two first nodes have started at once
    if (keys.includes(own)) yield* store.coordinate([note(own, undefined)], [])
    const problem = ofOtherCluster(decodeURIComponent(other.split("/")[1]!))
    return yield* new InvalidSettings({ problems: [problem] })
  })
