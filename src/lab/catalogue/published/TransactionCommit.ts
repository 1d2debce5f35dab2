/**
 * Transaction commit as specified by the TLA+ module TCommit (Gray and Lamport, "Consensus on Transaction Commit",
 * 2006). Two-phase commit and Paxos Commit implement this specification, which has no messages.
 *
 * Guarantee: no resource manager has committed while another has aborted. One step looks at all of them. Counts, as
 * TLC: 34 states of 94 generated at depth 7 for 3 managers.
 */
import type { ActionModel } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"
import { atoms } from "./Quorums.js"

type Manager = "working" | "prepared" | "committed" | "aborted"

export type Variables = { readonly [resourceManager: `rm.${string}`]: Manager }

/** The planted bugs by name. */
const mutants = {
  "commit-alone": "a resource manager commits without asking whether the others are prepared"
} as const

export type Mutant = keyof typeof mutants

/** Builds the model for this number of resource managers. */
export const transactionCommit = (resourceManagers: number, mutant?: Mutant): ActionModel<Variables> => {
  const all = atoms("r", resourceManagers)
  const reads = all.map((rm) => `rm.${rm}` as const)
  const some = (v: Variables, state: Manager): boolean => reads.some((rm) => v[rm] === state)
  const canCommit = (v: Variables): boolean => mutant === "commit-alone" || (!some(v, "working") && !some(v, "aborted"))
  return makeActions<Variables>({
    name: "transaction-commit",
    initial: [Object.fromEntries(reads.map((rm) => [rm, "working"]))],
    actions: reads.flatMap((rm) => [
      {
        name: `Prepare(${rm})`,
        reads: [rm],
        step: (v: Variables) => v[rm] === "working" ? [{ [rm]: "prepared" } as const] : []
      },
      {
        name: `Commit(${rm})`,
        reads,
        step: (v: Variables) => v[rm] === "prepared" && canCommit(v) ? [{ [rm]: "committed" } as const] : []
      },
      {
        name: `Abort(${rm})`,
        reads,
        step: (v: Variables) =>
          (v[rm] === "working" || v[rm] === "prepared") && !some(v, "committed") ? [{ [rm]: "aborted" } as const] : []
      }
    ]),
    symmetry: [all],
    properties: [
      { name: "consistent", kind: "always", holds: (v) => !(some(v, "committed") && some(v, "aborted")) },
      { name: "commits", kind: "sometimes", holds: (v) => reads.every((rm) => v[rm] === "committed") }
    ]
  })
}

/** The entry for the catalogue. */
export const transactionCommitEntry = actionEntry(
  {
    name: "transaction-commit",
    summary: "the specification of atomic commit: resource managers that see each other's states",
    elsewhere: "TLA+ TCommit",
    parameters: { "resource-managers": whole("number of resource managers", 3, 1, 12) },
    mutants
  },
  (values, mutant) => transactionCommit(values["resource-managers"], mutant)
)
