/**
 * Reuses memory for bulk data. The system provides new memory page by page when it is first accessed. On a virtual
 * machine this took 4 ms for each MiB, which was half of a sort (measured).
 *
 * The arrays are in shared memory, so that other threads receive them without a copy. The last user of an array keeps
 * it, whoever created it.
 *
 * @internal
 */

/** For smaller arrays, new memory is as fast. */
const fewest = 65_536

export class BufferPool {
  private free: Array<ArrayBufferLike> = []
  private held = 0

  /** `most` is the maximum number of bytes to keep while they are unused. */
  constructor(private readonly most: number) {}

  /** Returns an array of this length with any content. */
  take(length: number): Uint8Array {
    if (length < fewest) return new Uint8Array(length)
    let best: ArrayBufferLike | undefined
    for (const buffer of this.free) {
      if (buffer.byteLength >= length && buffer.byteLength < (best?.byteLength ?? 2 * length)) best = buffer
    }
    // a little more, because the next array may be longer
    if (best === undefined) return new Uint8Array(new SharedArrayBuffer(length + (length >> 3)), 0, length)
    this.free = this.free.filter((buffer) => buffer !== best)
    this.held -= best.byteLength
    return new Uint8Array(best, 0, length)
  }

  /** Takes back an array that is not used any more. */
  give({ buffer }: Uint8Array): void {
    if (buffer.byteLength < fewest || this.held + buffer.byteLength > this.most || this.free.includes(buffer)) return
    this.free.push(buffer)
    this.held += buffer.byteLength
  }
}
