/**
 * The options that all consensus algorithms share.
 *
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import type { Backoff } from "../../actor/Supervision.js"
import * as NodeId from "../../core/NodeId.js"
import { clampedMillis } from "../../fibers/clamping.js"
import type { Settings } from "./internal/replica/algorithm.js"
import { defaults, type Portions } from "./internal/replica/limits.js"

/**
 * All options except `node` and `seed` should be the same at all nodes.
 *
 * @since 0.1.0
 * @category models
 */
export interface ReplicaOptions {
  readonly node: string
  /** All members, including this one. If the data name other members, the start fails with `RecoveryFailed`. */
  readonly nodes: ReadonlyArray<string>
  /** The name of the cluster. Data of another cluster are refused. Defaults to "synod". */
  readonly cluster?: string | undefined
  /** The default deadline of commands and reads. Defaults to 5 seconds. */
  readonly timeout?: Duration.Input | undefined
  /**
   * The seed of the algorithm's random choices, which include the number of a blank disk. Only for tests. Defaults to a
   * seed from Effect's Random.
   */
  readonly seed?: number | undefined
  /** Maximum number of batches in flight. Commands that arrive meanwhile form the next batch. Defaults to 8. */
  readonly maxInflight?: number | undefined
  /**
   * Maximum number of commands, and of reads, that wait at this node. Further ones fail with `Unavailable`. Defaults to
   * 65,536.
   */
  readonly maxPending?: number | undefined
  /**
   * Maximum size of an encoded command. A larger one is refused as `TooLarge`, and so is one that the network cannot
   * carry. Defaults to 1 MiB.
   */
  readonly maxCommandBytes?: number | undefined
  /**
   * Maximum size of the encoded state. Commands that would make it larger are refused as `Full`. At most a third of the
   * largest checkpoint of the storage. Defaults to 1 GiB.
   */
  readonly maxStateBytes?: number | undefined
  /**
   * The number of log entries (batches of commands) between two snapshots. A snapshot is also taken after 8 MiB of
   * entries. Raft, Multi-Paxos and `LogConsensus` wait until at least as many bytes were applied as the last snapshot
   * has. Defaults to 4,096.
   */
  readonly snapshotEvery?: number | undefined
  /**
   * The size of the journal at which a checkpoint is written. Raft and Multi-Paxos postpone a checkpoint of more than
   * 16 MiB until it halves the journal. Defaults to 64 MiB.
   */
  readonly checkpointBytes?: number | undefined
  /**
   * Maximum size of a snapshot in bytes that is written as a whole. A larger one is written into pages, of which the
   * next snapshot writes only those that have changed. Shared logs do not use this option. Defaults to 4 MiB, and to
   * 1 MiB for PBFT, whose replicas take snapshots more often.
   */
  readonly pagedImageBytes?: number | undefined
  /** @internal */
  readonly loadedStateBytes?: number | undefined
  /** @internal */
  readonly portions?: Portions | undefined
  /** @internal */
  readonly scrubMillis?: number | undefined
  /**
   * The number of executed commands that are kept for watchers. Up to twice as many may be kept. Defaults to 16,384.
   */
  readonly watchCapacity?: number | undefined
  /**
   * How often a crashed node is restarted from storage. Defaults to 10 times in 10 seconds: the first at once, later
   * ones up to 1 s apart.
   */
  readonly restarts?: {
    readonly intensity?: number | undefined
    readonly period?: Duration.Input | undefined
    readonly backoff?: Backoff | undefined
  } | undefined
}

/**
 * Returns the options with their defaults. `failoverMillis` is about the time that the algorithm needs to replace a
 * leader. An unanswered attempt is repeated after it, and after at least a second. Throws a `RangeError` for an invalid
 * or repeated id, and for a node that is missing in `nodes`, or is in them although it `joins`.
 *
 * @internal
 */
export const decide = (
  algorithm: string,
  options: ReplicaOptions,
  failoverMillis: number,
  joins = false
): Settings & {
  readonly loadedStateBytes: number
  readonly pagedImageBytes: number
  readonly snapshotEvery: number
} => {
  const nodes = options.nodes.map(NodeId.make)
  const node = NodeId.make(options.node)
  if (nodes.includes(node) === joins) {
    const place = joins ? "joins, and is among nodes" : "is not among nodes"
    const advice = joins ? "list only the other members" : "add it, or keep `joins` if it has joined"
    throw new RangeError(`${algorithm}: node ${JSON.stringify(node)} ${place}; ${advice}`)
  }
  if (new Set(nodes).size < nodes.length) throw new RangeError(`${algorithm}: a node is listed twice`)
  return {
    node,
    nodes,
    cluster: options.cluster ?? "synod",
    timeout: clampedMillis(options.timeout ?? 5_000),
    attemptMillis: Math.max(1_000, failoverMillis),
    seed: options.seed,
    maxInflight: options.maxInflight ?? 8,
    maxPending: options.maxPending ?? 65_536,
    maxCommandBytes: options.maxCommandBytes ?? defaults.maxCommandBytes,
    maxStateBytes: options.maxStateBytes ?? defaults.maxStateBytes,
    portions: options.portions,
    scrubMillis: options.scrubMillis,
    snapshotEvery: options.snapshotEvery ?? 4_096,
    checkpointBytes: options.checkpointBytes,
    pagedImageBytes: options.pagedImageBytes ?? 4_194_304,
    loadedStateBytes: options.loadedStateBytes ?? Infinity,
    watchCapacity: options.watchCapacity ?? 16_384,
    restarts: options.restarts
  }
}
