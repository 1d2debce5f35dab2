/**
 * Lets the node around a replica hold all calls, because a peer has other data under the name of the same cluster.
 * The replica keeps replicating meanwhile, so that a node with an empty folder can still join it.
 *
 * @internal
 */
import * as Context from "effect/Context"
import type { Status } from "../../../ReplicatedStateMachine.js"

export interface Rivalry {
  /** Compares with the peers now, and returns a sentence for the operator if the node must not serve. */
  readonly check: () => string | undefined
  /** The result of the last comparison. A status uses this, because the comparison itself reads the status. */
  readonly problem: () => string | undefined
}

export const RivalNotice = Context.Reference("synod/internal/RivalNotice", {
  defaultValue: (): Rivalry | undefined => undefined
})

export const withRivalry = (status: Status, rivalry: Rivalry | undefined): Status => {
  const problem = status.role === "stopped" ? undefined : rivalry?.problem()
  return problem === undefined ? status : { ...status, problem }
}
