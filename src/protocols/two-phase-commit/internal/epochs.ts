/**
 * Each disk has a range of epochs of its own. So a node on a new disk repeats no id, and can tell the transactions of a
 * former disk from those that it has aborted. A disk that has recorded no range has the range 0.
 *
 * @internal
 */
import type { NodeContext } from "../../../core/Protocol.js"
import type { Parts } from "../TxId.js"

/** More than the starts that a request id can count. */
export const epochsPerDisk = 1e7

/** An epoch has at most 15 digits. */
const ranges = 1e8

export const rangeOf = (epoch: number): number => Math.floor(epoch / epochsPerDisk)

/** Returns the start of a later range, which the integer `random` selects. Most ranges remain for later disks. */
export const baseAbove = (epoch: number, random: number): number => {
  const next = rangeOf(epoch) + 1
  return (next + random % Math.ceil((ranges - next) / 8)) * epochsPerDisk
}

/** No lifetime has the first epoch of a range, so a floor there ends all earlier ranges and no later one. */
export const nextRange = (epoch: number): number => (rangeOf(epoch) + 1) * epochsPerDisk

/**
 * Like `baseAbove`, for a node that may need a range at each start. It lasts for ten million starts, and the random
 * offset keeps ids apart even if the log has been rewound.
 */
export const baseJustAbove = (epoch: number, random: number): number =>
  nextRange(epoch) + random % 15 * epochsPerDisk + random % 2 ** 22

/** The detail of a no to a `Prepare` that names another lifetime of the node. The vote tells the present one. */
export const otherLifetime = "the coordinator had not heard of the last start of this node. Try again"

export const isSameDisk = (a: number, b: number): boolean => rangeOf(a) === rangeOf(b)

/** Whether a transaction began at a node of another cluster, or on another disk of this node. */
export const isForeign = (self: NodeContext, ownEpoch: number, { coordinator, epoch }: Parts): boolean =>
  coordinator === self.id ? !isSameDisk(epoch, ownEpoch) : !self.nodes.includes(coordinator)
