/**
 * How many votes decide the outcome of a batch (`../upgrade/outcomes.ts`).
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Endpoint } from "../../../../network/Network.js"
import type { MemberStatus } from "../../../ReplicatedStateMachine.js"
import { mayRecordOutcomes } from "../upgrade/outcomes.js"

/** The first version of the network protocol whose replicas vote. */
const firstVoting = 7

/** How this node takes part in the decision of an outcome. */
export interface Voting {
  readonly voter: string
  /** The number of equal votes that decide. */
  readonly quorum: number
  /** False for a learner. It votes only if one vote decides. */
  readonly isVoter: boolean
}

/**
 * Returns a function that says how this node votes. A member with an earlier Synod, or without the filter, casts no votes. If the
 * cluster may depend on such members, one vote decides. `faults` is the number of members that may lie, in PBFT.
 */
export const votingOf = (
  self: NodeId,
  members: () => ReadonlyArray<MemberStatus>,
  links: () => Pick<Endpoint<never>, "peer"> | undefined,
  faults: number | undefined
): () => Voting => {
  const known = new Map<NodeId, { readonly declaration: string; readonly mayVote: boolean }>()
  const abstains = (node: NodeId): boolean => {
    const { declaration, protocol = firstVoting } = links()?.peer?.(node) ?? {}
    if (protocol < firstVoting) return true
    if (declaration === undefined) return false
    if (known.get(node)?.declaration !== declaration) known.set(node, { declaration, mayVote: mayVote(declaration) })
    return !known.get(node)!.mayVote
  }
  return () => {
    const voters = members().filter(({ role }) => role !== "learner").map(({ node }) => node)
    if (voters.length === 0) return { voter: self, quorum: Infinity, isVoter: false } // the node restarts
    const abstentions = voters.filter((node) => node !== self && abstains(node)).length
    const usual = (faults ?? Math.floor(voters.length / 2)) + 1
    return { voter: self, quorum: abstentions > (faults ?? 0) ? 1 : usual, isVoter: voters.includes(self) }
  }
}

/** A text that this release cannot read belongs to a later one. */
const mayVote = (declaration: string): boolean => {
  try {
    return mayRecordOutcomes(declaration)
  } catch {
    return true
  }
}
