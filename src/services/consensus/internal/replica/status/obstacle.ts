/**
 * Why a replica cannot serve, as a sentence for the operator.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import type { Reason } from "../../../../../actor/DeathWatch.js"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as Quorum from "../../../../../core/Quorum.js"
import { defectsOf, errorsOf } from "../../../../../fibers/Causes.js"
import type { Endpoint } from "../../../../../network/Network.js"
import { DiskRefused, joinSetting } from "../../../../../node/internal/identity/policy.js"
import { NodeHalted, RecoveryFailed } from "../../../../../node/NodeError.js"
import { isNoRoom } from "../../../../../storage/internal/noRoom.js"
import { StorageCorrupt, StorageFailed, StorageForeign } from "../../../../../storage/StorageError.js"
import type { Status } from "../../../ReplicatedStateMachine.js"

/** What a node waits for before it takes part. */
export type Waiting =
  /** The cluster is new. This number of other members must answer, and these have not. */
  | {
    readonly _tag: "Members"
    readonly needed: number
    readonly silent: ReadonlyArray<NodeId>
    /** Whether one of them runs, and knows no first members. */
    readonly hasJoining?: boolean
  }
  /** The cluster already runs, according to these nodes or to the options of this one. */
  | { readonly _tag: "Admission"; readonly by: ReadonlyArray<NodeId>; readonly isMember: boolean }
  /** The machine has had data, and no member seems to have a copy. */
  | { readonly _tag: "Loss"; readonly problem: string }
  /** The node cannot reach the shared log. */
  | { readonly _tag: "Log"; readonly problem: string }

type Links = Pick<Endpoint<never>, "hasAddress" | "reachable">

const connectedTo = (node: NodeId, links: Links | undefined) => (id: NodeId): boolean =>
  id === node || links?.reachable(id) === true

/**
 * The leadership that a client may rely on. PBFT has a primary in every view, even if nothing can be decided. It counts
 * as the leader only while this node can reach the quorum.
 */
export const whileConnected = <L extends Pick<Status, "leader" | "role">>(
  known: L,
  quorum: Quorum.Quorum | undefined,
  node: NodeId,
  links: Links | undefined
): L =>
  known.leader === undefined || quorum === undefined || Quorum.vote(quorum, connectedTo(node, links)) === "Won"
    ? known
    : { ...known, leader: undefined, role: "candidate" }

/** Returns `undefined` if the node knows a leader. `quorum` decides; by default it is the majority of the voters. */
export const obstacleOf = (
  { leader, members, node, role, term }: Omit<Status, "problem">,
  waiting: Waiting | undefined,
  links: Links | undefined,
  quorum?: Quorum.Quorum,
  hasNodeList = true,
  isUnadmitted: (node: NodeId) => boolean = () => false
): string | undefined => {
  if (role === "stopped") return "the node has stopped"
  if (role === "restarting" || links === undefined) return "the node restarts from its storage"
  if (leader !== undefined) return undefined
  if (waiting?._tag === "Log" || waiting?._tag === "Loss") return waiting.problem
  const isConnected = connectedTo(node, links)
  const name = (id: NodeId) =>
    isConnected(id) ? id : `${id} (${links.hasAddress?.(id) === false ? "no address" : "not connected"})`
  const names = (ids: ReadonlyArray<NodeId>) => ids.map(name).join(", ")
  if (waiting?._tag === "Members") {
    const count = waiting.needed === 1 ? "one other member has" : `${waiting.needed} other members have`
    return `waiting for ${names(waiting.silent)}: this node has no data yet, and begins when ${count} answered` +
      (waiting.hasJoining === true ? `. ${ofFirstStart}` : "")
  }
  if (waiting?._tag === "Admission") {
    const answering = waiting.by.filter(isConnected)
    const hint = waiting.isMember
      ? `: this node has a new disk, and the cluster already runs. ${ofNewMember}; ${compare}`
      : answering.length > 0 && answering.every(isUnadmitted)
      ? ", but no member that answers has data. If all disks are lost, restore a backup with `synod admin restore`. " +
        ofFirstStart
      : ""
    return `waiting until the leader${waiting.by.length > 0 ? ` of ${names(waiting.by)}` : ""} admits this node${hint}`
  }
  if (hasNodeList && members.length > 0 && !members.some((member) => member.node === node)) {
    return "this node is not among the members that it knows: it was removed, or is still being added"
  }
  const voters = members.filter((member) => member.role !== "learner").map((member) => member.node)
  const isCut = Quorum.vote(quorum ?? Quorum.majority(voters), isConnected) === "Lost"
  const others = voters.filter((id) => id !== node && isConnected(id))
  const absent = names(voters.filter((id) => !isConnected(id)))
  // the members of a new cluster also wait, until its first election
  const emptied = term > 0 ? others.filter(isUnadmitted) : []
  const hasData = (id: NodeId) => isConnected(id) && !emptied.includes(id)
  if (emptied.length > 0 && Quorum.vote(quorum ?? Quorum.majority(voters), hasData) === "Lost") {
    return withoutData(emptied, absent)
  }
  if (!isCut && (others.length === 0 || !hasNodeList)) return "no leader is elected yet"
  if (isCut) return `no ${quorum === undefined ? "majority" : "quorum"}: ${absent}`
  return absent === ""
    ? `no leader is elected, although ${names(others)} can be reached; ${compare}`
    : `this node reaches no leader, although ${names(others)} can be reached. The leader may be ${absent}: if that ` +
      "runs, repair its connection to this node"
}

const withoutData = (emptied: ReadonlyArray<NodeId>, absent: string): string =>
  `no majority: ${absent === "" ? "" : `${absent}, and `}${emptied.join(", ")} (a blank or older disk). ` +
  "Such a member votes only after a majority has admitted it, because it may lack acknowledged writes. Start the " +
  "members on their latest folders. If those are lost, see \"Recover from a lost majority\" in the guide on backups"

const ofNewMember = `A new member needs ${joinSetting}`

const ofFirstStart = `A node with ${joinSetting} begins no cluster. ` +
  "If the cluster is new, start that node without it, on an empty folder"

const compare = "if this lasts, look for overloaded members, and compare the lists of nodes that they were " +
  "started with. Only if most members have lost their disks, see \"Recover from a lost majority\" in the guide on backups"

/** Returns why a node has stopped without a request, if it did: for example, its disk is full. */
export const haltOf = (reason: Reason): string | undefined => {
  if (reason._tag !== "Failed") return undefined
  // a restart that cannot open the data ends with a failure
  const errors = [...defectsOf(reason.cause), ...errorsOf(reason.cause)]
  const halted = errors.find((error) => error instanceof NodeHalted)
  if (halted !== undefined) return halted.message
  const error = errors.find((error) => error instanceof Error)
  return `the node has stopped: ${error?.message ?? Cause.pretty(reason.cause)}`
}

export const isDiskFull = (error: unknown): boolean => error instanceof StorageFailed && isNoRoom(error.code)

export type Halt = Pick<Status, "haltedBy" | "isDiskFull" | "problem">

const blameOf = (error: unknown): Status["haltedBy"] => {
  if ([DiskRefused, RecoveryFailed, StorageCorrupt, StorageForeign].some((kind) => error instanceof kind)) return "data"
  return error instanceof NodeHalted ? error.blames : undefined
}

/** Returns what the status says of such a stop. */
export const haltStatusOf = (reason: Reason): Halt | undefined => {
  if (reason._tag !== "Failed") return undefined
  const errors = [...defectsOf(reason.cause), ...errorsOf(reason.cause)]
  const [haltedBy] = errors.flatMap((error) => blameOf(error) ?? [])
  return { problem: haltOf(reason), ...haltedBy && { haltedBy }, ...errors.some(isDiskFull) && { isDiskFull: true } }
}
