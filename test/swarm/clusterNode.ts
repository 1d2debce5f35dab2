/** Builds the nodes of a run on `ClusterNode.layer`. */
import type * as Layer from "effect/Layer"
import * as ClusterNode from "../../src/cluster/ClusterNode.js"
import type { Draws } from "./Draws.js"
import type { Configuration, NodeOptions, Start, Workload } from "./Workload.js"

/** The name under which the report counts these runs. */
export const feature = "cluster node"

/** A node has no option for these. */
export const excludes = ["leader leases", "flexible quorums"]

/** A simulation has no PostgreSQL for the shared log. PBFT on a node always signs, which makes its runs slow. */
const shares: Readonly<Record<Configuration["foundation"], number>> = {
  "raft": 0.6,
  "multi-paxos": 0.6,
  "pbft": 0.2,
  "shared-log": 0
}

export const drawsNode = (draws: Draws, { foundation }: Configuration, workloads: ReadonlyArray<Workload>): boolean =>
  !workloads.some(({ isOwnProgram }) => isOwnProgram) && draws.chance(shares[foundation])

/** With this `lostAfter`, the election timeout of Raft is one tempo, as in the other runs. */
export const lostAfterOf = ({ tempo }: Configuration): number => 5 * tempo

export const nodeLayer = (
  configuration: Configuration,
  { cluster, joins, node, nodes }: Omit<Start, "release">,
  options: NodeOptions = {}
): Layer.Layer<ClusterNode.Services, ClusterNode.NodeError> =>
  ClusterNode.layer({
    ...options,
    cluster,
    algorithm: configuration.foundation as Exclude<Configuration["foundation"], "shared-log">, // see `shares`
    peers: [...new Set([...nodes, node])],
    join: joins !== false,
    lostAfter: lostAfterOf(configuration),
    replicas: configuration.options
  })
