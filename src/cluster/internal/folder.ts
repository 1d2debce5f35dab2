/** Compares the data of a replica with the settings of its node, and words each contradiction in those settings. */
import { shown } from "../../core/internal/settingText.js"
import type { StartError, Status } from "../../services/consensus/ReplicatedStateMachine.js"
import { isJoining, listedIn } from "./consensus.js"
import type { Plan } from "./settings/plan.js"

/** True if no other node votes. */
const isAlone = ({ members, node: self }: Status): boolean =>
  members.every(({ node, role }) => node === self || role === "learner")

/** What to do when two nodes of one `SYNOD_PEERS` are clusters of their own. */
const rivalsAdvice = "The other nodes must begin with empty folders. If one of them has also served alone, move its " +
  "folder away but do not delete it, because it may hold writes that this node lacks"

const folderOf = ({ store }: Plan): string => store._tag === "Postgres" ? "" : store.data

const ofCluster = (plan: Plan, members: ReadonlyArray<string>): string =>
  `the folder ${folderOf(plan)} belongs to a cluster of ${members.join(", ")}: name these nodes in SYNOD_PEERS. ` +
  "A restart cannot change the members"

/** Returns the remedy for a replica that did not start, if a setting is the cause. */
export const explain = (plan: Plan, error: StartError): string | undefined => {
  if (error._tag === "StorageForeign" && error.found.version === error.expected.version) {
    return `the folder ${folderOf(plan)} belongs to the node with SYNOD_ID=${shown(error.found.node)} and ` +
      `SYNOD_CLUSTER=${shown(error.found.cluster.replace(/\/[^/]*$/, ""))}: use its settings, or another SYNOD_DATA`
  }
  if (error._tag !== "RecoveryFailed") return undefined
  if (error.writtenBy !== undefined) {
    return `the folder ${folderOf(plan)} was written by ${error.writtenBy}, and a cluster cannot change its ` +
      "algorithm: set SYNOD_ALGORITHM to that one, or use another SYNOD_DATA"
  }
  return error.members && ofCluster(plan, error.members.remembered)
}

/**
 * Returns why a replica that has started must not run. The algorithm itself accepts the first list of a node that
 * began alone, and any list of one that has joined.
 */
export const contradiction = (plan: Plan, status: Status): string | undefined => {
  const hasPeers = listedIn(plan).length > 1
  if (isJoining(plan) && !hasPeers && status.members.length === 0) {
    return `SYNOD_PEERS names only ${plan.id}, and the folder ${folderOf(plan)} has no cluster: add the members to ` +
      "join. A new cluster begins in an empty folder, without SYNOD_JOIN"
  }
  const mustBeAlone = plan.store._tag === "Single" || (isJoining(plan) && !hasPeers)
  return mustBeAlone && !isAlone(status) ? ofCluster(plan, status.members.map(({ node }) => node)) : undefined
}

/**
 * `contradiction` for the other machines of a `ClusterNode`. These may be new in a folder that has a cluster, so a blank
 * one is no slip. A machine that began alone must not get peers without joining: several would each grant the same lock.
 */
export const mismatch = (plan: Plan, status: Status): string | undefined => {
  if (plan.store._tag === "Postgres" || status.members.length === 0) return undefined
  const hasPeers = listedIn(plan).length > 1
  if (!hasPeers && !isAlone(status)) return ofCluster(plan, status.members.map(({ node }) => node))
  return hasPeers && status.members.length === 1 && !isJoining(plan)
    ? `the folder ${plan.store.data} was restored or is that of a single node, and SYNOD_PEERS names others. ` +
      `To grow this node into a cluster, set SYNOD_JOIN=true at all nodes. ${rivalsAdvice}`
    : undefined
}
