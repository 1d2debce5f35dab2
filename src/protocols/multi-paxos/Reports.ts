/**
 * The application's part in the snapshots of Multi-Paxos: it makes the images of this node, and restores those that
 * arrive.
 *
 * @since 0.2.0
 */
import type { RequestId } from "../../core/Protocol.js"
import * as Snapshots from "../replication/Snapshots.js"
import type { Image } from "../replication/Types.js"
import { hasReachedEpoch, headOf } from "./Applying.js"
import type { Config } from "./Config.js"
import { install } from "./Images.js"
import { adopt, yieldToOthers } from "./Leadership.js"
import type { Out } from "./Node.js"
import { copy } from "./Node.js"
import type { Snapshot, State } from "./Types.js"

/**
 * Handles the application's report on an image. The leader is told of an installed snapshot once it is durable
 * (`onDurable`).
 *
 * @internal
 */
export const onReport = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  report: Snapshots.Report<S, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (report._tag === "TakeSnapshot" && !hasReachedEpoch(state)) {
    out.now.reply(id, { _tag: "SnapshotUnwanted" })
    return state
  }
  const draft = copy(state)
  const isLost = report._tag === "SnapshotLost" && report.index === state.arrived?.snapshot.index
  if (isLost && state.role._tag === "Preparing") { // it would ask the same node again, whose state may be damaged
    yieldToOthers(draft, out)
    return onReport(config, draft, id, report, out)
  }
  const installed = (snapshot: Snapshot, image: Image<S, R>) => {
    install(config, draft, snapshot, image, out)
    draft.source = undefined // the next node of a later configuration is asked for the rest
    adopt(config, draft, true, out)
  }
  return Snapshots.onReport(config, state, draft, id, report, () => headOf(draft), installed, out)
}
