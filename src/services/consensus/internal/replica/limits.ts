/**
 * The maximum sizes of a replica's commands, state and snapshots. They are derived here from its options and from the
 * limits of its network and its storage. So the log never contains anything that a peer or a disk must refuse later.
 *
 * ```
 * message of the network  >= command, batch, entries of one message, chunk of a snapshot
 * checkpoint of the disk  >= 3 states: a snapshot, the log that grows behind it until the next one,
 *                            and the log that grows while that one is made
 * ```
 * A frame of the journal is divided into pieces that the disk accepts (`node/internal/Fragments`), so it sets no limit.
 *
 * @internal
 */
import type { NetworkService } from "../../../../network/Network.js"
import { limitsOf as diskLimitsOf } from "../../../../storage/internal/limits.js"
import type { StorageService } from "../../../../storage/Storage.js"

/** A size, and the option that determines it. */
export interface Limit {
  readonly bytes: number
  readonly option: string
}

export interface Limits {
  /** An encoded command. */
  readonly command: Limit
  /** An encoded state. */
  readonly state: Limit
  /** The commands of one batch, unless it is a single larger command. */
  readonly batchBytes: number
  /** The same for a few long commands. An entry of the log costs as much as copying some hundred kilobytes. */
  readonly longBatchBytes: number
  /** The batches of one message, unless it is a single larger batch. */
  readonly messageBytes: number
  /**
   * The batches that a node applies in one step. A put to a state that is still in pages takes about 30 us, and other
   * work waits meanwhile.
   */
  readonly stepBytes: number
  /** The results of a batch in one message. The node of the client takes larger ones from its own replica. */
  readonly resultBytes: number
  /** The pages of one message. A longer page is sent in parts. */
  readonly pagesBytes: number
  /** A part of a snapshot. */
  readonly chunkBytes: number
  /**
   * A snapshot of a peer. It may be twice the largest state, because commands were in progress when that limit was
   * reached.
   */
  readonly snapshotBytes: number
  /** The size of the log after which a snapshot is due, and of the log that is kept before a snapshot. */
  readonly logBytes: number
  readonly tailBytes: number
  /** The size of the log that a leader keeps for peers that restore a snapshot. */
  readonly heldBytes: number
}

/** The sizes in which work is divided. Only simulations change them, so that short runs cross them. */
export type Portions = Pick<
  Limits,
  "batchBytes" | "chunkBytes" | "heldBytes" | "logBytes" | "messageBytes" | "pagesBytes" | "stepBytes" | "tailBytes"
>

const usualPortions: Portions = {
  batchBytes: 131_072,
  messageBytes: 262_144,
  stepBytes: 16_384,
  pagesBytes: Infinity,
  chunkBytes: 65_536,
  logBytes: 8_388_608,
  tailBytes: 2_097_152,
  heldBytes: 67_108_864
}

/** The values in the options. */
export interface LimitOptions {
  readonly maxCommandBytes: number
  readonly maxStateBytes: number
  /** What a log of another engine accepts. */
  readonly largestEntry?: Limit | undefined
  readonly portions?: Portions | undefined
}

const least = (one: Limit, other: Limit): Limit => other.bytes < one.bytes ? other : one

/** The size of a message without its command: names, signatures, and the Schema that wrote it. */
const overheadOf = (messageBytes: number): number => Math.min(1_048_576, messageBytes / 8)

/** The largest content of a message, without names, signatures and Schemas. */
export const contentLimitOf = (
  { maxMessageBytes = Number.MAX_SAFE_INTEGER }: Pick<NetworkService, "maxMessageBytes">
): Limit => ({
  bytes: Math.floor(maxMessageBytes - overheadOf(maxMessageBytes)),
  option: "maxFrameBytes of the network"
})

/** @internal */
export const defaults: LimitOptions = { maxCommandBytes: 1_048_576, maxStateBytes: 1_073_741_824 }

export const limitsOf = (
  { largestEntry, maxCommandBytes, maxStateBytes, portions = usualPortions }: LimitOptions = defaults,
  network: Pick<NetworkService, "maxMessageBytes"> = {},
  { limits: disk = diskLimitsOf({}) }: Pick<StorageService, "limits"> = {}
): Limits => {
  const largest = largestEntry === undefined ? contentLimitOf(network) : least(largestEntry, contentLimitOf(network))
  const room = largest.bytes
  const third = Math.floor(disk.maxCheckpointBytes / 3)
  return {
    command: least(
      { bytes: maxCommandBytes, option: "maxCommandBytes" },
      largest
    ),
    state: least(
      { bytes: maxStateBytes, option: "maxStateBytes" },
      { bytes: third, option: "maxCheckpointBytes of the storage" }
    ),
    batchBytes: Math.min(portions.batchBytes, room),
    longBatchBytes: Math.min(4 * portions.batchBytes, room),
    messageBytes: Math.min(portions.messageBytes, room),
    stepBytes: portions.stepBytes,
    resultBytes: room,
    pagesBytes: Math.min(portions.pagesBytes, room),
    chunkBytes: Math.min(portions.chunkBytes, room),
    snapshotBytes: 2 * third,
    logBytes: Math.min(portions.logBytes, third),
    tailBytes: Math.min(portions.tailBytes, third),
    heldBytes: Math.min(portions.heldBytes, third)
  }
}
