/**
 * Each disk has a range of epochs of its own. So a node on a new disk repeats no id, and can tell the transactions of a
 * former disk from those that it has aborted. Disks from before version 0.4.0 have the range 0.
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

export const isSameDisk = (a: number, b: number): boolean => rangeOf(a) === rangeOf(b)

/** Whether a transaction began at a node of another cluster, or on another disk of this node. */
export const isForeign = (self: NodeContext, ownEpoch: number, { coordinator, epoch }: Parts): boolean =>
  coordinator === self.id ? !isSameDisk(epoch, ownEpoch) : !self.nodes.includes(coordinator)
