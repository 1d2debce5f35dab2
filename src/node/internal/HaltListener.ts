import * as Context from "effect/Context"
import type { Reason } from "../../actor/DeathWatch.js"

/** Called when a protocol's node has ended and will not restart. A `ClusterNode` learns so that a service has failed. */
export const HaltListener = Context.Reference("synod/internal/HaltListener", {
  defaultValue: (): (reason: Reason) => void => () => {}
})
