/**
 * Decides when a node replaces its journal by a checkpoint. A checkpoint writes the whole durable state, so a large
 * one must save at least as much as it writes.
 *
 * @internal
 */

/** With 16 MiB, a busy leader writes one every second: 44 k puts a second, against 51 k with 64 MiB, 54 k with 256. */
const defaultBytes = 67_108_864

/** A smaller checkpoint is written whether or not it saves anything. */
const cheapBytes = 16_777_216

export class CheckpointPlan<Durable> {
  /** The size of the last checkpoint of this lifetime. */
  private written = 0
  /** How much larger the last checkpoint was than its estimate. */
  private underestimate = 0
  /** No checkpoint is due before this number of appended bytes. */
  private notBefore = 0

  /** `sizeOf` estimates the size of a checkpoint. */
  constructor(private readonly usual = defaultBytes, private readonly sizeOf?: (durable: Durable) => number) {}

  /** `appended` is the size of the journal without its checkpoint. */
  isDue(appended: number, durable: Durable): boolean {
    const total = this.written + appended
    if (total <= this.usual || appended <= this.notBefore) return false
    const hasGrown = appended > Math.max(this.usual, 2 * this.written)
    if (this.sizeOf === undefined) return hasGrown
    const size = this.sizeOf(durable) + this.underestimate
    return (size <= cheapBytes && hasGrown) || total > Math.max(this.usual, cheapBytes) + 2 * size
  }

  /** A checkpoint of this state is on disk. */
  wrote(bytes: number, durable: Durable): void {
    this.written = bytes
    this.underestimate = Math.max(0, bytes - (this.sizeOf?.(durable) ?? bytes))
    this.notBefore = 0
  }

  /** A checkpoint was too large for the storage. */
  failed(appended: number): void {
    this.notBefore = 2 * appended
  }
}
