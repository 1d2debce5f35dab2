/**
 * The status and the counters of a replica, for operators and dashboards.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeStats } from "../../node/ProtocolNode.js"

/**
 * The progress of a peer, as the leader knows it. The peer has the log up to the index `match`, and lacks `lag`
 * entries. A peer that is not connected has the mode `probe`, and the numbers of its last answer.
 *
 * @since 0.1.0
 * @category models
 */
export interface PeerStatus {
  readonly node: NodeId
  readonly match: number
  readonly lag: number
  readonly mode: "probe" | "replicate" | "snapshot"
}

/**
 * A member of the cluster. A learner receives the log, and is in no quorum. A voter with the role `leaving` votes until
 * the change that removes it is complete.
 *
 * @since 0.1.0
 * @category models
 */
export interface MemberStatus {
  readonly node: NodeId
  readonly role: "voter" | "learner" | "leaving"
  /** The version of the member's network protocol. Absent if this node has never been connected to the member. */
  readonly protocol?: number | undefined
  /**
   * Whether the member has the same Schemas of commands, results and state as this node. Absent if the member has not
   * declared them.
   */
  readonly hasSameSchemas?: boolean | undefined
  /**
   * Set if the data of the member belong to another cluster of the same name. This node ignores its messages.
   *
   * @since 0.3.0
   */
  readonly isForeign?: true | undefined
}

/**
 * A version of the machine that is not in force yet. It waits for the members that do not know it, or that this node
 * has never been connected to.
 *
 * @since 0.2.0
 * @category models
 */
export interface VersionChange {
  readonly version: number
  readonly waitsFor: ReadonlyArray<NodeId>
  /** At a leader: why the migration to this version fails for the present state. */
  readonly problem?: string | undefined
}

/**
 * A size and its limit, in bytes.
 *
 * @since 0.2.0
 * @category models
 */
export interface Size {
  readonly bytes: number
  readonly limit: number
}

/**
 * The size of the encoded state, which is estimated between two snapshots, and the size of the largest command that was
 * proposed at this node.
 *
 * @since 0.2.0
 * @category models
 */
export interface Sizes {
  readonly state: Size
  readonly command: Size
}

/**
 * The progress of a node that receives a large state from another one. `totalBytes` is the size of the whole state.
 * Parts that the node already has are not sent, so `bytes` may end below it.
 *
 * @since 0.2.0
 * @category models
 */
export interface CatchUp {
  /** The node that sent the snapshot. */
  readonly from: NodeId
  /** The number of bytes that have arrived, and of the pages that contain them. */
  readonly bytes: number
  readonly pages: number
  readonly totalBytes: number
  /** Why the transfer makes no progress, as a sentence. Absent while it does. The node continues to try. */
  readonly problem?: string | undefined
}

/**
 * The repair of a node whose pages or whose state on disk were damaged.
 *
 * @since 0.3.0
 * @category models
 */
export interface RepairStatus {
  /** What the node has found, as a sentence. */
  readonly damage: string
  /** The new paths of the damaged files. The node never deletes them. */
  readonly setAside: ReadonlyArray<string>
  /** Whether the node has a good state again. Until then `problem` says what it waits for. */
  readonly isComplete: boolean
}

/**
 * The status of a replica.
 *
 * @since 0.1.0
 * @category models
 */
export interface Status {
  readonly node: NodeId
  readonly role: "leader" | "candidate" | "follower" | "restarting" | "stopped"
  readonly term: number
  readonly leader: NodeId | undefined
  readonly commitIndex: number
  readonly applied: number
  readonly members: ReadonlyArray<MemberStatus>
  /** Empty unless this node leads. */
  readonly peers: ReadonlyArray<PeerStatus>
  /** The number of starts on this storage, including this one. */
  readonly incarnation: number
  /** Why the node cannot serve, as a sentence. Absent while it knows a leader and has its state. */
  readonly problem?: string | undefined
  /**
   * Set if the node has stopped because its disk is full.
   *
   * @internal
   */
  readonly isDiskFull?: true | undefined
  /**
   * Set if the node has stopped, and would stop again with the same data or the same release.
   *
   * @internal
   */
  readonly haltedBy?: "data" | "release" | undefined
  /** The version of the machine that is in force at this node. Absent while the node restarts. */
  readonly version?: number | undefined
  /** The latest version that this node knows, if it is not in force yet. */
  readonly versionChange?: VersionChange | undefined
  /**
   * Set if members have different states and no majority has the same one, so that the correct state is unknown. An
   * unverified copy of a state on disk counts for no majority. Absent after a comparison without a difference.
   */
  readonly divergence?: string | undefined
  /**
   * Why a node on a shared log saves no snapshot, so that the log grows. The node still serves.
   *
   * @since 0.5.0
   */
  readonly snapshotProblem?: string | undefined
  /** Set while the node receives a large state from another one. */
  readonly catchUp?: CatchUp | undefined
  /** The present repair of this node, or the last one since its layer was built. */
  readonly repair?: RepairStatus | undefined
  /** The sizes that have limits. Absent while the node restarts. */
  readonly sizes?: Sizes | undefined
}

/**
 * Counters of one node since its layer was built. They continue after a crash of the node.
 *
 * @since 0.1.0
 * @category models
 */
export interface Stats extends Omit<NodeStats, "requests"> {
  /** The number of commands that were proposed at this node, and of the log entries that contain them. */
  readonly proposals: number
  readonly entries: number
  /** The number of log entries that were proposed again, because the first attempt had no answer. */
  readonly retries: number
  /** The number of commands and reads that wait for their outcome. */
  readonly pending: number
}
