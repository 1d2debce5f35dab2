/** The machines that run on a `Consensus` whose members can change. An operator changes the members of all at once. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { ConsensusService } from "../../../ReplicatedStateMachine.js"
import { withUniqueNames } from "../names.js"
import type { Administered } from "./changes.js"

/** A change of the members that an operator has asked for. */
export type MemberChange =
  | { readonly _tag: "Add" }
  /** `successor` is the node that replaces it, and need not run yet. */
  | { readonly _tag: "Remove"; readonly node: string; readonly force: boolean; readonly successor?: string }

/** What the node around the machines has to say about a change of their members. */
export interface MemberGuard {
  /** Returns why the change must not be made now. */
  (change: MemberChange): Effect.Effect<string | undefined>
  /** True if a change may leave out a machine that waits to begin, because it will take its members from the others. */
  readonly sparesBlankMachines: boolean
}

export interface Listing extends ConsensusService {
  /** The nodes of its options. */
  readonly nodes?: ReadonlyArray<NodeId>
  readonly machines?: ReadonlyMap<string, Administered>
  /** Absent on a bare `Consensus`, which has no node around it. */
  readonly obstacle?: MemberGuard | undefined
}

export const listing = (
  { node, nodes }: { readonly node: NodeId; readonly nodes: ReadonlyArray<NodeId> },
  algorithm: ConsensusService
): Listing => {
  const consensus = withUniqueNames(node, algorithm)
  const machines = new Map<string, Administered>()
  return {
    ...consensus,
    nodes,
    machines,
    replicate: (machine) =>
      Effect.tap(consensus.replicate(machine), (replica) =>
        Effect.acquireRelease(
          Effect.sync(() => machines.set(machine.name, replica)),
          () => Effect.sync(() => machines.delete(machine.name))
        ))
  }
}
