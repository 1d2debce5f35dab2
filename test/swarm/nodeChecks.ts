/** Checks what only a `ClusterNode` reports: its health, and its list of members. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as ClusterNode from "../../src/cluster/ClusterNode.js"
import { firstOf } from "./convergence.js"
import type { Deployment } from "./Deployment.js"

/** Returns why a node is not ready. */
export const unreadiness: Effect.Effect<string | undefined, never, ClusterNode.ClusterNode> = Effect.map(
  ClusterNode.health,
  ({ isLive, isReady, problems }) => isLive && isReady ? undefined : `is not ready: ${problems.join("; ")}`
)

/** Some runs fill a quota of a few kilobytes on purpose, and the health of a node must say so. */
const isFullQuota = (text: string): boolean => {
  const [, bytes, limit] = /the state has (\d+) bytes, .* limit of (\d+) \(maxStateBytes\)$/.exec(text) ?? []
  return Number(bytes) >= 0.8 * Number(limit)
}

/** Returns the first problem that a node reports, also if it is ready. */
export const problem: Effect.Effect<string | undefined, never, ClusterNode.ClusterNode> = Effect.zipWith(
  unreadiness,
  ClusterNode.health,
  (obstacle, { problems }) => obstacle ?? problems.find((text) => !isFullQuota(text))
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
