/**
 * The configuration of a PBFT cluster. It must be the same at all replicas, except for the authenticator.
 *
 * @since 0.1.0
 */
import * as Canonical from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Millis } from "../../core/Protocol.js"
import * as Quorum from "../../core/Quorum.js"
import type { StateMachine } from "../replication/Types.js"
import type { Authenticator } from "./Authenticator.js"
import type { Rules } from "./Rules.js"
import { published } from "./Rules.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Options<S, C, R> {
  readonly machine: StateMachine<S, C, R>
  readonly authenticator: Authenticator
  /** All replicas. */
  readonly nodes: ReadonlyArray<NodeId>
  /** f, the number of replicas that may be faulty in any way. Defaults to the maximum for n >= 3f + 1. */
  readonly faults: number
  /**
   * T, how long a known order may wait before its replica wants another view. It doubles with each view that fails.
   * Defaults to 500 ms.
   */
  readonly patience: Millis
  /** The interval at which a replica sends its status, and lost messages are repeated. Defaults to 100 ms. */
  readonly statusInterval: Millis
  /**
   * The largest number of such intervals between two repetitions on slow links. Above 1, replicas measure their links, so their
   * states never repeat, which a model checker needs. Defaults to 1.
   *
   * @since 0.5.0
   */
  readonly maxStatusGap?: number
  /**
   * Maximum number of orders in a batch. It is part of the log indices, so it must be the same at all replicas.
   * Defaults to 64.
   */
  readonly maxBatch: number
  /** Maximum size of the commands in a batch, by `sizeOf`. A larger command is sent alone. Defaults to no limit. */
  readonly maxBatchBytes: number
  /** Returns the size of a command in bytes. Defaults to 128. */
  readonly sizeOf: (command: C) => number
  /**
   * Maximum size of the orders that a replica executes in one step, by `sizeOf` and 24 bytes for each. A larger batch
   * is executed alone. The replica handles messages before it executes the rest. Defaults to no limit.
   */
  readonly maxAppliedBytes: number
  /** Maximum number of sequences that a primary has in progress. Defaults to 8. */
  readonly maxInflight: number
  /** Maximum number of waiting orders from the clients of one replica. Defaults to 4,096. */
  readonly maxWaiting: number
  /**
   * Whether the protocol encodes and restores the states of checkpoints within its steps, or the application does it
   * besides the protocol (`Images`). Defaults to "protocol".
   */
  readonly snapshotsBy: "protocol" | "application"
  /** K, the number of sequences between two checkpoints. Defaults to 128. */
  readonly checkpointEvery: number
  /** L, the distance from the low to the high watermark. At least 2 K, which is the default. */
  readonly window: number
  /** The size of a part of an image in one message. Defaults to 64 KiB. */
  readonly imageChunk: number
  /** Maximum size of an image. Defaults to 1 GiB. */
  readonly maxImageBytes: number
  /** Maximum number of sessions. The least recently used one is removed. Defaults to 1,024. */
  readonly maxSessions: number
  /** Maximum number of remembered results in a session. Defaults to 4,096. */
  readonly maxReplies: number
  /**
   * External validity: replicas do not order a command for which it returns false. It must be a pure function. By
   * default all commands are valid.
   */
  readonly isValid: (command: C) => boolean
  /**
   * Equal commands, and equal results, must have equal encodings. Defaults to the canonical encoding of plain values.
   */
  readonly encodeCommand: (command: C) => string | Uint8Array
  readonly encodeResult: (result: R) => string | Uint8Array
  /** The rules for safety. Only tests that plant a bug replace one. */
  readonly rules: Rules
}

/**
 * The options with everything that follows from them.
 *
 * @since 0.1.0
 * @category models
 */
export interface Config<S, C, R> extends Options<S, C, R> {
  readonly maxStatusGap: number
  /** The replicas ordered by id. The primary of view v is the one at v mod n. */
  readonly voters: ReadonlyArray<NodeId>
  /** Any two of these quorums share a correct replica. */
  readonly quorum: Quorum.Quorum
  /** Each of these quorums has a correct replica. */
  readonly weak: Quorum.Quorum
  /** The digest of the null request. */
  readonly nullDigest: string
  /**
   * The digests of orders, batches, view changes and new views. These are immutable, so each digest is computed once.
   */
  readonly digests: WeakMap<object, string>
}

/**
 * Adds the defaults to a configuration. Throws a `RangeError` for fewer than 3f + 1 replicas, for a repeated replica,
 * and for an invalid option.
 *
 * @example
 * ```ts
 * import { NodeId, PbftProtocol, Replication } from "synod"
 *
 * const nodes = ["a", "b", "c", "d"].map(NodeId.make)
 * const register = Replication.JsonImage.inJson({
 *   initial: 0,
 *   apply: (old: number, next: number) => [next, old],
 *   restore: (value: number) => value
 * })
 * // the configuration of a replica in a simulation: replicas do not order negative numbers
 * const configOf = (self: NodeId.NodeId) =>
 *   PbftProtocol.Config.make({
 *     machine: register,
 *     nodes,
 *     authenticator: PbftProtocol.Authenticator.symbolic(self),
 *     isValid: (next) => next >= 0
 *   })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <S, C, R>(
  given: Partial<Options<S, C, R>> & Pick<Options<S, C, R>, "machine" | "authenticator" | "nodes">
): Config<S, C, R> => {
  const checkpointEvery = given.checkpointEvery ?? 128
  const options: Required<Options<S, C, R>> = {
    faults: Math.floor((given.nodes.length - 1) / 3),
    patience: 500,
    statusInterval: 100,
    maxStatusGap: 1,
    maxBatch: 64,
    maxBatchBytes: Number.MAX_SAFE_INTEGER,
    maxAppliedBytes: Number.MAX_SAFE_INTEGER,
    sizeOf: () => 128,
    maxInflight: 8,
    maxWaiting: 4_096,
    snapshotsBy: "protocol",
    checkpointEvery,
    window: 2 * checkpointEvery,
    imageChunk: 65_536,
    maxImageBytes: 1_073_741_824,
    maxSessions: 1_024,
    maxReplies: 4_096,
    isValid: () => true,
    encodeCommand: Canonical.encode,
    encodeResult: Canonical.encode,
    rules: published,
    ...given
  }
  for (const name of bounds) {
    const value = options[name]
    if (!(value >= 1 && value <= Number.MAX_SAFE_INTEGER)) {
      throw new RangeError(`pbft: ${name} must be at least 1, got ${value}`)
    }
  }
  if (options.window < 2 * checkpointEvery) {
    throw new RangeError(`pbft: window (${options.window}) must be at least twice checkpointEvery (${checkpointEvery})`)
  }
  const { quorum, weak } = options.rules.quorums(options.nodes, options.faults)
  return {
    ...options,
    voters: Quorum.members(quorum),
    quorum,
    weak,
    nullDigest: options.authenticator.hash(""),
    digests: new WeakMap()
  }
}

const bounds = [
  "patience",
  "statusInterval",
  "maxStatusGap",
  "maxBatch",
  "maxBatchBytes",
  "maxAppliedBytes",
  "maxInflight",
  "maxWaiting",
  "checkpointEvery",
  "window",
  "imageChunk",
  "maxImageBytes",
  "maxSessions",
  "maxReplies"
] as const
