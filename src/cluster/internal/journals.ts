/** What a node knows of the journals in its folder, also of those whose services this release does not run. */
import * as Effect from "effect/Effect"
import * as NodeId from "../../core/NodeId.js"
import type { StorageService } from "../../storage/Storage.js"
import type { OpenError } from "../../storage/StorageError.js"
import type { Plan } from "./plan.js"

export interface Journals {
  /** The storage of the node. It notes which journals are open. */
  readonly storage: StorageService
  /** Whether the folder had a journal when the node started. */
  readonly hadData: boolean
  /** Why no member may be removed now, if a service has data here and does not run. */
  readonly obstacle: Effect.Effect<string | undefined>
}

export const track = ({ id }: Plan, storage: StorageService): Effect.Effect<Journals, OpenError> => {
  const open = new Set<string>()
  const closed = Effect.suspend(() => storage.journals?.(NodeId.make(id), [...open]) ?? Effect.succeed([]))
  const noted = (name: string) =>
    Effect.acquireRelease(Effect.sync(() => open.add(name)), () => Effect.sync(() => open.delete(name)))
  return Effect.map(closed, (found) => ({
    storage: { ...storage, open: (options) => Effect.tap(storage.open(options), () => noted(options.journal ?? "")) },
    hadData: found.length > 0,
    obstacle: Effect.match(closed, { onFailure: ({ message }) => message, onSuccess: ofIdleServices })
  }))
}

/** A machine that does not run misses the change. When a release brings it back, its members may all be gone. */
const ofIdleServices = (journals: ReadonlyArray<string>): string | undefined =>
  journals.length === 0 ?
    undefined :
    `the folder of this node has data of a service that does not run (${
      journals.slice(0, 5).join(", ")
    }), which would miss the removal and could lose its majority. Run the release that has this service. If it is gone ` +
    "for good, move its journal out of the data folder of each node"
