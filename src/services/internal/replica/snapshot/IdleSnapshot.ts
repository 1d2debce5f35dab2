/**
 * Decides when an idle node takes a snapshot of a state in pages. Under load the log grows to half of the last image.
 * A restarted or blank member applies all of it, which takes several times as long as receiving the pages.
 *
 * @internal
 */
import type { Limits } from "../limits.js"

/** A node is idle if it applies less than one step of commands in this time. */
const idleMillis = 1_000

/** An idle node takes snapshots at most this many times as often as a busy one, for the same commands. */
const eagerness = 8

export interface Progress {
  /** The size of the entries that were applied since the latest snapshot began. */
  readonly appliedBytes?: number
  /** Set while an image is made. */
  readonly due?: unknown
  /** Set while the image of another node is restored. */
  readonly arrived?: unknown
}

export class IdleSnapshot {
  private lookedAt = -Infinity
  private bytes = -Infinity
  /** It replaces an image that the load has begun, but not its own. Otherwise bursts would keep each from its end. */
  private isOwn = false

  constructor(private readonly limits: Pick<Limits, "logBytes" | "stepBytes">) {}

  /** Called after each batch of steps. `cost` is that of the latest snapshot (`Reference.cost`). */
  isDue({ appliedBytes = 0, arrived, due }: Progress, cost: number, now: number): boolean {
    if (now - this.lookedAt < idleMillis) return false
    const { logBytes, stepBytes } = this.limits
    const isIdle = Math.abs(appliedBytes - this.bytes) < stepBytes
    this.lookedAt = now
    this.bytes = appliedBytes
    if (this.isOwn && due !== undefined) return false
    this.isOwn = isIdle && arrived === undefined && appliedBytes >= Math.max(logBytes, cost / eagerness)
    return this.isOwn
  }
}
