/**
 * The limits of a replicated log that a leader sends to its peers, for every algorithm.
 *
 * @since 0.1.0
 */
import type { Log } from "../../core/Log.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Limits<in C> {
  /** Maximum number of entries in one message. Defaults to 512. */
  readonly maxEntriesPerMessage: number
  /**
   * Maximum number of bytes of entries in one message, as measured by `sizeOf`. A larger entry is sent alone. Defaults
   * to 256 KiB.
   */
  readonly maxBytesPerMessage: number
  /** Maximum number of unanswered messages with entries to one peer. Defaults to 16. */
  readonly maxInflight: number
  /** Maximum number of unanswered bytes to one peer. Defaults to 4 MiB. */
  readonly maxInflightBytes: number
  /**
   * Maximum number of bytes of decided entries that a node applies in one step, as measured by `sizeOf`. A larger entry
   * is applied alone. The node handles messages before it applies the rest. By default there is no such limit.
   */
  readonly maxAppliedBytes: number
  /** Maximum number of reads that wait at a node. Beyond it the node answers `Overloaded`. Defaults to 8,192. */
  readonly maxReads: number
  /** The number of applied entries after which a snapshot is taken. Defaults to 16,384. */
  readonly snapshotEvery: number
  /**
   * The number of applied bytes, as measured by `sizeOf`, after which a snapshot is taken. A snapshot that is larger
   * than this delays the next one until as many bytes as its size were applied. By default there is no such limit.
   */
  readonly snapshotBytes: number
  /**
   * Where the image of a snapshot is made. `protocol`: the step in which the snapshot is due encodes the whole state.
   * `application`: the step emits `SnapshotDue`, and the log is truncated when `SnapshotMade` arrives. The next
   * snapshot is due once as many bytes as the size of the last one were applied. Defaults to `protocol`.
   */
  readonly snapshotsBy: "protocol" | "application"
  /** The number of entries before a snapshot that the log keeps for slower peers. Defaults to 1,024. */
  readonly snapshotTail: number
  /**
   * Maximum number of bytes of those entries, as measured by `sizeOf`. By default there is no such limit. With large
   * batches a limit helps: it was measured at a fifth of the puts of Multi-Paxos.
   */
  readonly snapshotTailBytes: number
  /**
   * Maximum number of bytes of entries, as measured by `sizeOf`, that a leader keeps before a snapshot for the peers
   * that restore an earlier one. A peer that needs more receives another snapshot. Defaults to 64 MiB.
   */
  readonly maxHeldBytes: number
  /** The number of bytes of a snapshot in one message. Defaults to 64 KiB. */
  readonly snapshotChunk: number
  /** Maximum size of an image. A larger one is refused. Defaults to 1 GiB. */
  readonly maxSnapshotBytes: number
  /** Maximum number of sessions. The least recently used one is evicted. Defaults to 1,024. */
  readonly maxSessions: number
  /** Maximum number of results kept per session. Defaults to 4,096. */
  readonly maxReplies: number
  /** The size of a command in bytes, for the limits above. Defaults to 128 for every command. */
  readonly sizeOf: (command: C) => number
}

/**
 * @since 0.1.0
 * @category constants
 */
export const defaults: Limits<unknown> = {
  maxEntriesPerMessage: 512,
  maxBytesPerMessage: 262_144,
  maxInflight: 16,
  maxInflightBytes: 4_194_304,
  maxAppliedBytes: Number.MAX_SAFE_INTEGER,
  maxReads: 8_192,
  snapshotEvery: 16_384,
  snapshotBytes: Number.MAX_SAFE_INTEGER,
  snapshotsBy: "protocol",
  snapshotTail: 1_024,
  snapshotTailBytes: Number.MAX_SAFE_INTEGER,
  maxHeldBytes: 67_108_864,
  snapshotChunk: 65_536,
  maxSnapshotBytes: 1_073_741_824,
  maxSessions: 1_024,
  maxReplies: 4_096,
  sizeOf: () => 128
}

/**
 * Throws a `RangeError` that names the option if a limit is invalid. `further` contains additional limits of an
 * algorithm, which must also be at least 1.
 *
 * @since 0.1.0
 * @category guards
 */
export const check = (algorithm: string, limits: Limits<never>, further: { readonly [name: string]: number }): void => {
  const own = bounds.map((name) => [name, limits[name]] as const)
  for (const [name, value] of [...Object.entries(further), ...own]) {
    if (!(value >= 1 && value <= Number.MAX_SAFE_INTEGER)) {
      throw new RangeError(`${algorithm}: ${name} must be at least 1, got ${value}`)
    }
  }
  for (const name of ["snapshotTail", "snapshotTailBytes", "maxHeldBytes"] as const) {
    if (!(limits[name] >= 0)) throw new RangeError(`${algorithm}: ${name} must not be negative`)
  }
}

/**
 * Returns the index at which the log starts after a snapshot up to `applied`. The log keeps as many applied entries
 * before the snapshot as the limits allow.
 *
 * @internal
 */
export const tailFloor = <E extends { readonly term: number }>(
  log: Log<E>,
  applied: number,
  { snapshotTail, snapshotTailBytes }: Pick<Limits<never>, "snapshotTail" | "snapshotTailBytes">,
  sizeOf: (entry: E) => number
): number => {
  const lowest = Math.max(log.floor, applied - snapshotTail)
  if (snapshotTailBytes === Number.MAX_SAFE_INTEGER) return lowest
  let floor = applied
  for (let bytes = 0; floor > lowest; floor--) {
    bytes += sizeOf(log.at(floor)!)
    if (bytes > snapshotTailBytes) break
  }
  return floor
}

const bounds = [
  "maxEntriesPerMessage",
  "maxBytesPerMessage",
  "maxInflight",
  "maxInflightBytes",
  "maxAppliedBytes",
  "maxReads",
  "snapshotEvery",
  "snapshotBytes",
  "snapshotChunk",
  "maxSnapshotBytes",
  "maxSessions",
  "maxReplies"
] as const
