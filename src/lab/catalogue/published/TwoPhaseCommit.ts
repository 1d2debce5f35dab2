/**
 * Two-phase commit as in the TLA+ module TwoPhase (Gray and Lamport, "Consensus on Transaction Commit", 2006): a
 * transaction manager and N resource managers with a set of messages that are never consumed.
 *
 * Guarantee: no resource manager has committed while another has aborted.
 * Message flow: each resource manager prepares and reports it, or aborts alone. The transaction manager commits when
 * all have prepared, or aborts. Each resource manager follows. Counts, as TLC and Stateright's 2pc.rs: 288 states of
 * 1,146 generated at depth 11 for 3 managers.
 */
import type { Action, ActionModel, Assignment } from "../../model/ActionModel.js"
import { assign } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"
import { atoms } from "./Quorums.js"

type Manager = "working" | "prepared" | "committed" | "aborted"

/**
 * The set of messages has a variable for each message of a resource manager, and one for the message of the transaction
 * manager, which sends at most one of two.
 */
export type Variables = {
  readonly [resourceManager: `rm.${string}`]: Manager
  readonly [said: `said.${string}`]: boolean
  readonly tm: {
    readonly state: "init" | "committed" | "aborted"
    readonly prepared: ReadonlySet<string>
  }
  readonly outcome: "Commit" | "Abort" | undefined
}

/** The planted bugs by name. */
const mutants = {
  "commit-at-first": "the manager commits when one resource manager (not each) is prepared",
  "abort-when-prepared": "a prepared resource manager still aborts alone"
} as const

export type Mutant = keyof typeof mutants

/** Builds the model for this number of resource managers. */
export const twoPhaseCommit = (resourceManagers: number, mutant?: Mutant): ActionModel<Variables> => {
  const all = atoms("r", resourceManagers)
  const needed = mutant === "commit-at-first" ? 1 : resourceManagers
  const set = (rm: string, to: Manager): Assignment<Variables> => assign(`rm.${rm}`, to)
  const actions: Array<Action<Variables>> = [
    {
      name: "TMCommit",
      reads: ["tm"],
      step: ({ tm }) =>
        tm.state === "init" && tm.prepared.size >= needed
          ? [{ tm: { ...tm, state: "committed" }, outcome: "Commit" }]
          : []
    },
    {
      name: "TMAbort",
      reads: ["tm"],
      step: ({ tm }) => tm.state === "init" ? [{ tm: { ...tm, state: "aborted" }, outcome: "Abort" }] : []
    }
  ]
  for (const rm of all) {
    const state = `rm.${rm}` as const
    const said = `said.${rm}` as const
    actions.push(
      {
        name: `TMRcvPrepared(${rm})`,
        reads: ["tm", said],
        // a sorted set has one order, so the checker has no others to try
        step: (v) =>
          v.tm.state === "init" && v[said]
            ? [{ tm: { ...v.tm, prepared: new Set([...v.tm.prepared, rm].toSorted()) } }]
            : []
      },
      {
        name: `RMPrepare(${rm})`,
        reads: [state],
        step: (v) => v[state] === "working" ? [{ ...set(rm, "prepared"), [said]: true }] : []
      },
      {
        name: `RMChooseToAbort(${rm})`,
        reads: [state],
        step: (v) =>
          v[state] === "working" || (v[state] === "prepared" && mutant === "abort-when-prepared")
            ? [set(rm, "aborted")]
            : []
      },
      {
        name: `RMRcvCommit(${rm})`,
        reads: ["outcome"],
        step: ({ outcome }) => outcome === "Commit" ? [set(rm, "committed")] : []
      },
      {
        name: `RMRcvAbort(${rm})`,
        reads: ["outcome"],
        step: ({ outcome }) => outcome === "Abort" ? [set(rm, "aborted")] : []
      }
    )
  }
  const reads = all.map((rm) => `rm.${rm}` as const)
  const every = (v: Variables, state: Manager): boolean => reads.every((rm) => v[rm] === state)
  return makeActions<Variables>({
    name: "two-phase-commit",
    initial: [{
      ...Object.fromEntries(all.flatMap((rm) => [[`rm.${rm}`, "working"], [`said.${rm}`, false]])),
      tm: { state: "init", prepared: new Set<string>() },
      outcome: undefined
    }],
    actions,
    symmetry: [all],
    properties: [
      {
        name: "consistent",
        kind: "always",
        reads,
        holds: (v) => !(reads.some((rm) => v[rm] === "committed") && reads.some((rm) => v[rm] === "aborted"))
      },
      { name: "commit agreement", kind: "sometimes", reads, holds: (v) => every(v, "committed") },
      { name: "abort agreement", kind: "sometimes", reads, holds: (v) => every(v, "aborted") }
    ]
  })
}

/** The entry for the catalogue. */
export const twoPhaseCommitEntry = actionEntry(
  {
    name: "two-phase-commit",
    summary: "a transaction manager and resource managers over a set of messages",
    elsewhere: "TLA+ TwoPhase, Stateright 2pc.rs",
    parameters: { "resource-managers": whole("number of resource managers", 3, 1, 12) },
    mutants
  },
  (values, mutant) => twoPhaseCommit(values["resource-managers"], mutant)
)
