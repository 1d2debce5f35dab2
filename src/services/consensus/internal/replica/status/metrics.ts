/**
 * The metrics of a replica and its network: one list for Effect's metrics and for Prometheus.
 *
 * @internal
 */
import type { NetworkStats } from "../../../../../network/Network.js"
import type { Stats, Status } from "../../../ReplicatedStateMachine.js"

/** A metric with its samples. Names of counters end in `_total`, and units are base units (seconds, bytes). */
export interface Family {
  readonly name: string
  readonly help: string
  readonly type: "counter" | "gauge"
  readonly samples: ReadonlyArray<Sample>
}

/** A value with the labels that distinguish it within its family. */
export interface Sample {
  readonly labels?: { readonly [name: string]: string }
  readonly value: number
}

/** Returns a family with one sample. */
export const single = (type: Family["type"], name: string, help: string, value: number): Family => ({
  name,
  help,
  type,
  samples: [{ value }]
})

export const statusFamilies = (status: Status): ReadonlyArray<Family> => [
  {
    name: "synod_role",
    help: "1 for the role that the node has.",
    type: "gauge",
    samples: roles.map((role) => ({ labels: { role }, value: role === status.role ? 1 : 0 }))
  },
  single("gauge", "synod_has_leader", "Whether the node knows a leader.", status.leader === undefined ? 0 : 1),
  single("gauge", "synod_term", "The node's term.", status.term),
  single("gauge", "synod_commit_index", "The last log entry that the node knows to be committed.", status.commitIndex),
  single("gauge", "synod_applied_index", "The last log entry that the node applied.", status.applied),
  single(
    "gauge",
    "synod_apply_lag_entries",
    "Committed log entries that the node has not applied.",
    status.commitIndex - status.applied
  ),
  single("gauge", "synod_members", "Members of the cluster.", status.members.length),
  {
    name: "synod_peer_lag_entries",
    help: "Log entries that a peer is behind; known to the leader alone.",
    type: "gauge",
    samples: status.peers.map(({ lag, node }) => ({ labels: { peer: node }, value: lag }))
  },
  ...sizesOf(status),
  single("gauge", "synod_incarnation", "Starts of the node on its storage.", status.incarnation)
]

export const replicaFamilies = (status: Status, stats: Stats): ReadonlyArray<Family> => [
  ...statusFamilies(status),
  single("counter", "synod_restarts_total", "Restarts by supervision after a crash.", stats.restarts),
  single("counter", "synod_steps_total", "Steps of the protocol.", stats.steps),
  single("counter", "synod_batches_total", "Batches of steps.", stats.batches),
  single("counter", "synod_journal_frames_total", "Frames written to the journal.", stats.frames),
  single("counter", "synod_checkpoints_total", "Checkpoints of the journal.", stats.checkpoints),
  single("counter", "synod_proposals_total", "Commands that were proposed at this node.", stats.proposals),
  single("counter", "synod_proposal_entries_total", "Log entries that carried those commands.", stats.entries),
  single("counter", "synod_proposal_retries_total", "Proposals that were sent again.", stats.retries),
  single(
    "counter",
    "synod_dropped_replies_total",
    "Replies that arrived after their request had ended.",
    stats.droppedReplies
  ),
  single("gauge", "synod_pending_proposals", "Commands that wait for their outcome.", stats.pending)
]

/** Returns nothing while the node restarts. */
const sizesOf = ({ sizes }: Status): ReadonlyArray<Family> =>
  sizes === undefined ? [] : [
    single("gauge", "synod_state_bytes", "The encoded state.", sizes.state.bytes),
    single("gauge", "synod_state_limit_bytes", "The largest encoded state.", sizes.state.limit),
    single("gauge", "synod_command_bytes", "The largest command that was proposed at this node.", sizes.command.bytes),
    single("gauge", "synod_command_limit_bytes", "The largest command that is accepted.", sizes.command.limit)
  ]

const roles: ReadonlyArray<Status["role"]> = ["leader", "candidate", "follower", "restarting", "stopped"]

export const networkFamilies = (network: NetworkStats): ReadonlyArray<Family> => [
  single("counter", "synod_network_messages_sent_total", "Messages sent to peers.", network.sent),
  single("counter", "synod_network_messages_received_total", "Messages received from peers.", network.received),
  single("counter", "synod_network_bytes_sent_total", "Bytes sent to peers.", network.bytesSent),
  single("counter", "synod_network_bytes_received_total", "Bytes received from peers.", network.bytesReceived),
  single("gauge", "synod_network_connections", "Open connections with peers, both directions.", network.connections),
  {
    name: "synod_network_dropped_total",
    help: "Messages, frames and connections dropped, by reason.",
    type: "counter",
    samples: Object.entries(network.dropped).map(([reason, value]) => ({ labels: { reason }, value }))
  }
]
