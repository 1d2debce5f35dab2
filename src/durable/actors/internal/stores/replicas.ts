/** The replica behind a replicated store. `cluster/internal/members` lists and changes its members. */
import * as Effect from "effect/Effect"
import type { Replicas as Administered } from "../../../../cluster/internal/members.js"
import { nodeOf } from "../../../../protocols/placement/Placement.js"
import type { Status } from "../../../../services/consensus/ReplicatedStateMachine.js"
import type { ActorStoreService } from "./types.js"

/** The store's own machine comes first among the `machines`. */
export interface Replicas extends Administered {
  /** That of the store's own machine. */
  readonly status: Effect.Effect<Status>
  /** Set if the node has started with another number of partitions than the store has. */
  readonly mismatch: () => string | undefined
}

export interface ReplicatedStore extends ActorStoreService {
  readonly replicas?: Replicas
}

export const replicasOf = (store: ReplicatedStore): Replicas | undefined => store.replicas

/** Whether the replicas of these hosts could commit without that of this node. */
export const hasMajority = ({ replicas }: ReplicatedStore, hosts: ReadonlyArray<{ readonly id: string }>): boolean => {
  if (replicas === undefined) return true
  const { members, node } = Effect.runSync(replicas.status)
  const voters = members.filter(({ role }) => role !== "learner").map((member) => member.node)
  const nodes = hosts.map(({ id }) => nodeOf(id))
  return !voters.includes(node) || 2 * voters.filter((voter) => nodes.includes(voter)).length > voters.length
}

/** Why the replica of this node cannot serve now, if it has one. With `isFinal`, only a new process can help. */
export const replicaProblemOf = (
  { replicas }: ReplicatedStore
): { readonly detail: string; readonly isFinal: boolean } | undefined => {
  if (replicas === undefined) return undefined
  const detail = replicas.mismatch()
  if (detail !== undefined) return { detail, isFinal: true }
  const { isDiskFull, problem, role } = Effect.runSync(replicas.status)
  return problem === undefined ? undefined : { detail: problem, isFinal: role === "stopped" && isDiskFull !== true }
}
