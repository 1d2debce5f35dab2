/** Builds nodes on `ClusterNode.layer`, and checks what only that layer reports. */
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as ClusterNode from "../cluster/ClusterNode.js"
import { firstOf } from "./convergence.js"
import type { Deployment } from "./Deployment.js"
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

/** Returns why a node is not ready. */
export const unreadiness: Effect.Effect<string | undefined, never, ClusterNode.ClusterNode> = Effect.map(
  ClusterNode.health,
  ({ isLive, isReady, problems }) => isLive && isReady ? undefined : `is not ready: ${problems.join("; ")}`
)

/** Returns the first problem that a node reports, also if it is ready. */
export const problem: Effect.Effect<string | undefined, never, ClusterNode.ClusterNode> = Effect.zipWith(
  unreadiness,
  ClusterNode.health,
  (obstacle, { problems }) => obstacle ?? problems[0]
)

/** Runs a check at a member of a run on nodes, and names the member in its obstacle. */
export const atMember = (
  deployment: Deployment,
  node: string,
  check: Effect.Effect<string | undefined, never, ClusterNode.ClusterNode>
): Effect.Effect<string | undefined> =>
  Effect.map(
    deployment.at(node, check as Effect.Effect<string | undefined>), // each such member provides its node
    Option.match({ onNone: () => `${node} is down`, onSome: (obstacle) => obstacle && `${node}: ${obstacle}` })
  )

/** Each member is ready, and reports no problem. */
export const readiness = (deployment: Deployment): Effect.Effect<string | undefined> =>
  Effect.suspend(() => firstOf(deployment.members, (node) => atMember(deployment, node, problem)))

/** `ClusterNode.members` is the operator's list at each member. */
export const agreement = (deployment: Deployment): Effect.Effect<string | undefined> =>
  Effect.suspend(() => {
    const expected = deployment.members.toSorted().join()
    const check = Effect.map(
      ClusterNode.members,
      (found) => found.join() === expected ? undefined : `has the members ${found.join()}, not ${expected}`
    )
    return firstOf(deployment.members, (node) => atMember(deployment, node, check))
  })
