/** What the swarm draws from. A part that is listed twice is drawn twice as often. */
import type { Draws } from "./Draws.js"
import { multiPaxos, pbft, raft } from "./foundations/algorithms.js"
import { sharedLog } from "./foundations/sharedLog.js"
import type { Configuration, Foundation, Workload } from "./Workload.js"
import { actors } from "./workloads/actors/actors.js"
import { crashes } from "./workloads/actors/crashes.js"
import { cluster } from "./workloads/cluster/cluster.js"
import { commit, commitAmongMembers } from "./workloads/commit.js"
import { durable } from "./workloads/durable/durable.js"
import { upkeep } from "./workloads/durable/upkeep.js"
import { divergence } from "./workloads/groups/divergence.js"
import { editedApply } from "./workloads/groups/editedApply.js"
import { exclusion } from "./workloads/groups/exclusion.js"
import { graph } from "./workloads/groups/graph.js"
import { reentry } from "./workloads/groups/reentry.js"
import { releases } from "./workloads/groups/releases.js"
import { sort } from "./workloads/groups/sort.js"
import { http } from "./workloads/http/http.js"
import { elections } from "./workloads/locks/elections.js"
import { locks } from "./workloads/locks/locks.js"
import { machine } from "./workloads/machine.js"
import { store } from "./workloads/store.js"
import { trees } from "./workloads/trees/trees.js"

export const foundations: ReadonlyArray<Foundation> = [
  raft,
  raft,
  raft,
  multiPaxos,
  multiPaxos,
  multiPaxos,
  pbft,
  sharedLog,
  sharedLog
]

export const workloads: ReadonlyArray<Workload> = [
  store,
  store,
  machine,
  machine,
  locks,
  elections,
  http,
  http,
  commit,
  actors,
  durable
]

/** Small workloads, most of them on nodes of their own. One of them runs beside the workloads of three seeds in ten. */
export const groups: ReadonlyArray<Workload> = [
  exclusion,
  sort,
  graph,
  cluster,
  cluster,
  cluster,
  upkeep,
  releases,
  releases,
  releases,
  divergence,
  editedApply,
  reentry,
  crashes,
  trees,
  trees
]

/** Draws at most one of the `groups` that fits beside the main workloads. */
export const drawGroup = (
  draws: Draws,
  shape: Configuration,
  main: ReadonlyArray<Workload>
): ReadonlyArray<Workload> => {
  // a group with a service runs at the members
  const fitting = groups.filter(({ fits, service }) =>
    fits(shape) && (service === undefined || main.every((one) => !one.isAlone && (one.service ?? one.name) !== service))
  )
  return draws.chance(0.3) ? [draws.pick(fitting)] : []
}

/** Replaces a workload by a variant that only a node can run. */
export const drawVariants = (draws: Draws, workloads: ReadonlyArray<Workload>): ReadonlyArray<Workload> =>
  workloads.map((one) => one === commit && draws.chance(0.6) ? commitAmongMembers : one)
