/**
 * A participant is cluster-wide if its id means the same data at every node. Any node that has it can end the branches
 * of another one, so it needs neither the disk nor the name of its host.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { Decision, Participant, SharedParticipant, Transient, TxId } from "../AtomicCommit.js"
import { clusterWideKey } from "./participantKeys.js"

export interface Place {
  readonly node: NodeId
  readonly hasDisk: boolean
  /** Identifies the log of decisions. Another cluster has another id, and so has one that was restored or copied. */
  readonly logId: Effect.Effect<string>
}

export interface ClusterWide {
  /** Runs before the node makes any other call. */
  readonly join: (place: Place) => Effect.Effect<void>
  /** Whether it cannot work without `join`. */
  readonly mustJoin: boolean
  /** The open branches of all nodes. A `certain` list lacks an earlier branch only if that has ended for good. */
  readonly branches: (level: "stale" | "certain") => Effect.Effect<ReadonlyArray<TxId>, Transient>
  /** Tries once to end a branch, whichever node has prepared it. */
  readonly conclude: (tx: TxId, decision: Decision) => Effect.Effect<void>
}

export const unshared = (hosted: Participant<never> | SharedParticipant): Participant<never> =>
  "participant" in hosted ? hosted.participant : hosted

export const clusterWideOf = (
  one: Participant<never> & { readonly [clusterWideKey]?: ClusterWide }
): ClusterWide | undefined => one[clusterWideKey]
