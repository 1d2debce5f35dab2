/** Tells the node that uses a store of the claims of its own operator. It would otherwise wait for its next heartbeat. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Ownership } from "../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../time/Durations.js"
import type { ActorStoreService } from "./types.js"

/** Begins a round unless one runs, and returns the owners that the node knows. A node without rounds knows none. */
type Refresh = () => ReadonlyArray<Ownership>

const nodes = new WeakMap<ActorStoreService, Refresh>()

/** A node that cannot read its store in this time learns of the claims as the others do. */
const pausesMillis = [0, 5, 15, 30, 50, 100, 200, 400, 800]

export const attach = (store: ActorStoreService, refresh: Refresh): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(Effect.sync(() => void nodes.set(store, refresh)), () => Effect.sync(() => nodes.delete(store)))

/** Waits until the node knows these owners, or later ones. */
export const inform = (store: ActorStoreService, owners: ReadonlyArray<Ownership>): Effect.Effect<void> =>
  Effect.gen(function*() {
    for (const millis of pausesMillis) {
      const known = nodes.get(store)?.() ?? []
      if (known.every(({ epoch }, partition) => epoch >= (owners[partition]?.epoch ?? 0))) return
      yield* Durations.sleep(millis)
    }
  })
