import * as Context from "effect/Context"
import type { Reason } from "../../actor/DeathWatch.js"

/** Called when a protocol's node has ended and will not restart. A `ClusterNode` learns so that a service has failed. */
export class HaltListener extends Context.Reference<HaltListener>()("synod/internal/HaltListener", {
  defaultValue: (): (reason: Reason) => void => () => {}
}) {}
