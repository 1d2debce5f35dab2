/**
 * The planted bugs of Raft (`lab/catalogue/checked/RaftBugs`), each with a run of the simulator that shows it.
 */
import type { Bug } from "synod/lab/catalogue/checked/RaftBugs"
import { bugs, stalls } from "synod/lab/catalogue/checked/RaftBugs"
import { membershipBugs } from "synod/lab/catalogue/checked/RaftMembershipBugs"
import type { Options } from "synod/lab/catalogue/scenarios/RaftKeyValue"
import type { FaultKind, FaultPlan } from "synod/lab/simulation/Faults"

/** A run of the scenario that shows a bug, and the property that it violates. */
interface Found extends
  Pick<
    Options,
    | "nodes"
    | "clients"
    | "keys"
    | "maxEntriesPerMessage"
    | "snapshotEvery"
    | "snapshotTail"
    | "joiners"
    | "operators"
    | "drift"
    | "losable"
    | "imaging"
  >
{
  readonly faults: FaultKind
  /** Rates that make the story likely, where a swarm's draw would take thousands of seeds. */
  readonly plan?: Partial<FaultPlan>
  readonly seed: number
  readonly property: string
}

export interface Mutant extends Bug {
  readonly found: Found
}

const all = (seed: number, property: string): Found => ({ nodes: 5, faults: "all", seed, property })

/** Members that come and go. */
const changing = (seed: number, property: string): Found => ({
  nodes: 3,
  joiners: 2,
  operators: 2,
  faults: "all",
  seed,
  property
})

/** Clocks that drift within the bound, and a network that falls apart. */
const leases = (seed: number, operators: number): Found => ({
  nodes: 3,
  operators,
  clients: 12,
  keys: 1,
  drift: 34,
  faults: "all",
  plan: { drop: 0.02, slowLink: 0.005, partition: 1, cutLink: 0.6, slowDisk: 0.1, skew: 1 },
  seed,
  property: "LeaseExclusive"
})

const found: { readonly [name: string]: Found } = {
  "R1-old-term-commit": {
    nodes: 3,
    maxEntriesPerMessage: 1,
    faults: "all",
    plan: { drop: 0.3, tornFlush: 0.02, killLeader: 0.5, slowDisk: 0.1 },
    seed: 121,
    property: "ElectableHasCommitted"
  },
  "R2-hasty-vote": all(1, "PromisesAreDurable"),
  "R3-hasty-candidate": all(1, "PromisesAreDurable"),
  "R4-votes-twice": all(6, "MonotonicVote"),
  "R5-own-undurable": all(2, "CommittedIsDurableInv"),
  "R6-early-ack": all(1, "PromisesAreDurable"),
  "R9-fresh-leader-read": all(48, "ReadIndexFresh"),
  "R10-unconfirmed-read": { nodes: 5, clients: 12, keys: 1, faults: "network", seed: 27, property: "ReadIndexFresh" },
  "R11-reused-position": {
    nodes: 3,
    clients: 12,
    keys: 1,
    faults: "all",
    plan: { slowLink: 0.05, partition: 1, skew: 1 },
    seed: 64,
    property: "ReadIndexFresh"
  },
  "R12-unbounded-drift": leases(72, 0),
  "R12-lease-in-transfer": leases(57, 3),
  "R14-several-changes": changing(1, "OneUncommittedConfig"),
  "R14-effective-when-committed": changing(1, "CommittedIsDurableInv"),
  "R15-leaves-joint-early": changing(3, "OneUncommittedConfig"),
  "R16-half-commits": changing(9, "CommittedIsDurableInv"),
  "R18-learner-counted": changing(1, "JointQuorumsMeet"),
  "R18-learner-stands": changing(1, "MoreThanOneLeaderInv"),
  "R19-snapshot-of-uncommitted": {
    ...changing(300, "SnapshotCoversLog"),
    operators: 3,
    clients: 12,
    keys: 1,
    snapshotEvery: 3,
    snapshotTail: 0
  },
  "R19-members-of-today": { ...changing(1, "SnapshotCoversLog"), imaging: 400 },
  "R35-removed-leader-counts-itself": { ...changing(1, "ElectableHasCommitted"), operators: 3, clients: 12, keys: 1 },
  "R20-keeps-trailing-log": {
    nodes: 3,
    clients: 16,
    faults: "all",
    snapshotEvery: 5,
    snapshotTail: 0,
    seed: 17,
    property: "LogInv"
  },
  "R21-truncates-always": all(1, "HandlersAreTotal"),
  "R23-prev-term-unchecked": {
    nodes: 3,
    clients: 16,
    faults: "all",
    snapshotEvery: 5,
    snapshotTail: 0,
    seed: 6,
    property: "LogMatchingInv"
  },
  "R24-commits-uncovered": { nodes: 5, clients: 12, keys: 1, faults: "network", seed: 215, property: "LogInv" },
  "R25-raw-heartbeat-commit": all(4, "LogInv"),
  "R26-below-quorum": all(1, "ElectableHasCommitted"),
  "R27-other-leaders-acks": {
    nodes: 3,
    clients: 8,
    faults: "all",
    plan: { slowLink: 0.1, killLeader: 1, slowDisk: 0.5, tornFlush: 0.02 },
    seed: 141,
    property: "CommittedIsDurableInv"
  },
  "R29-no-up-to-date-check": all(3, "MoreUpToDateCorrectInv"),
  "R29-index-before-term": { nodes: 3, faults: "all", seed: 529, property: "MoreUpToDateCorrectInv" },
  "R32-minority-elects": all(3, "MoreUpToDateCorrectInv"),
  "R36-blank-voter": {
    nodes: 3,
    losable: 1,
    faults: "all",
    plan: { drop: 0.05, slowLink: 0.005, partition: 0.5, crash: 0.5, killLeader: 0.2, lostDisk: 0.5 },
    seed: 2,
    property: "LeaderHasAllAckedValues"
  },
  "R36-log-lost-on-term-change": all(9, "StateOrdering"),
  "R41-sessions-not-in-snapshot": all(1, "Linearizability"),
  "R49-cuts-before-image": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 },
  "R49-image-of-another-index": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 },
  "R49-takes-replaced-image": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 },
  "R50-writes-at-arrival": { ...all(1, "StateOrdering"), imaging: 400 },
  "R50-acknowledges-at-arrival": { ...all(1, "PromisesAreDurable"), imaging: 400 },
  "R50-image-of-another-arrival": { ...all(3, "SnapshotIsOfItsIndex"), imaging: 400 },
  "R47-never-sends-again": { nodes: 3, faults: "all", seed: 7, property: "ConvergedInTheEnd" }
}

/**
 * Timeouts are drawn, so hardly any seed keeps to the run in circles that the checker finds, or has two leaders on the
 * way to one small change of members.
 */
const checkedOnly = new Set(["R30-reset-on-request", "R13-change-before-commit", "R16-half-elects"])

export const mutants: ReadonlyArray<Mutant> = [...bugs, ...membershipBugs, ...stalls].filter(({ name }) =>
  !checkedOnly.has(name)
).map(
  (bug) => {
    const run = found[bug.name]
    if (run === undefined) throw new Error(`no run shows ${bug.name}`)
    return { ...bug, found: run }
  }
)
