/**
 * The planted bugs of Multi-Paxos (`lab/catalogue/checked/MultiPaxosBugs`), each with a run of the simulator that shows it.
 */
import type { Bug } from "synod/lab/catalogue/checked/MultiPaxosBugs"
import { bugs } from "synod/lab/catalogue/checked/MultiPaxosBugs"
import type { Shape } from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import type { FaultKind, FaultPlan } from "synod/lab/simulation/Faults"

/** A run of the scenario that shows a bug, and the property that it violates. */
interface Found extends Shape {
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

/** While operators change the members. */
const members = (property: string): Found => ({ ...all(1, property), nodes: 3, joiners: 2, operators: 2 })

const found: { readonly [name: string]: Found } = {
  "P2-no-promise-quorum": all(1, "AdoptableHasDecided"),
  "P3-no-value-rule": all(1, "AdoptableHasDecided"),
  "P10-hasty-promise": all(1, "PromisesAreDurable"),
  "P10-early-accepted": all(1, "PromisesAreDurable"),
  "P11-blank-acceptor": {
    nodes: 3,
    losable: 1,
    faults: "all",
    plan: { drop: 0.05, slowLink: 0.005, partition: 0.5, crash: 0.5, killLeader: 0.2, lostDisk: 0.5 },
    seed: 3,
    property: "LeaderHasDecided"
  },
  "P12-adopts-any": all(1, "AdoptableHasDecided"),
  "P13-longest-log": {
    nodes: 3,
    faults: "all",
    plan: { drop: 0.2, killLeader: 1, slowDisk: 0.1, partition: 1 },
    seed: 97,
    property: "AdoptableHasDecided"
  },
  "P14-holes": all(1, "OneValuePerBallot"),
  "P15-unsynchronised": { nodes: 3, maxEntriesPerMessage: 1, faults: "all", seed: 7, property: "DecidedPrefix" },
  "P16-behind-stop-sign": members("NothingAfterStopSign"),
  "P16-two-live": members("AdoptableHasDecided"),
  "P17-disjoint-quorums": all(8, "AdoptableHasDecided"),
  "P17-unconfirmed-read": { nodes: 5, clients: 12, keys: 1, faults: "network", seed: 15, property: "ReadIndexFresh" },
  "P20-older-ballot": {
    nodes: 3,
    maxEntriesPerMessage: 1,
    faults: "all",
    plan: { drop: 0.3, tornFlush: 0.02, killLeader: 0.5, slowDisk: 0.1 },
    seed: 6,
    property: "AdoptableHasDecided"
  },
  "P21-cuts-before-image": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 },
  "P21-image-of-another-index": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 },
  "P21-takes-replaced-image": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 },
  "P21-members-of-today": { ...members("SnapshotCoversLog"), imaging: 400 },
  "P22-writes-at-arrival": { ...all(1, "StateOrdering"), imaging: 400 },
  "P22-accepts-at-arrival": { ...all(2, "PromisesAreDurable"), imaging: 400 },
  "P22-image-of-another-arrival": { ...all(1, "SnapshotIsOfItsIndex"), imaging: 400 }
}

export const mutants: ReadonlyArray<Mutant> = bugs.map((bug) => {
  const run = found[bug.name]
  if (run === undefined) throw new Error(`no run shows ${bug.name}`)
  return { ...bug, found: run }
})
