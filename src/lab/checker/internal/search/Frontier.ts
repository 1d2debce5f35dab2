/**
 * A queue of state vectors, stored in chunks of integers. Each record is
 * `number, fingerprint (2), length, components ...`. Two components share one integer, each increased by 1, because -1
 * stands for none. If a component is too large for that, every component takes one integer, and the length is stored as
 * its complement.
 *
 * On wide levels the queue takes most of a search's memory, and allocating new memory takes time.
 */
const chunkSize = 1 << 12
const head = 4

export class Frontier {
  size = 0
  private readonly chunks: Array<Int32Array> = []
  /** Chunks that were read, for reuse: at most as many as there are full ones. */
  private readonly spares: Array<Int32Array> = []
  private writing: Int32Array = new Int32Array(chunkSize)
  private written = 0
  private reading: Int32Array = this.writing
  private read = 0
  /** For each full chunk, the length that was written. */
  private readonly ends: Array<number> = []

  get bytes(): number {
    return 4 * chunkSize * (this.chunks.length + this.spares.length + 1)
  }

  /** Adds a record. Its components start at index `from` of `vector`. */
  push(number: number, low: number, high: number, vector: Int32Array, length: number, from = 0): void {
    if (this.written + head + length > this.writing.length) this.nextChunk(head + length)
    const { writing } = this
    let at = this.written
    writing[at++] = number
    writing[at++] = low
    writing[at++] = high
    writing[at++] = length
    const begin = at
    const to = from + length
    const paired = from + (length & ~1)
    let bits = 0
    for (let i = from; i < paired; i += 2) {
      const first = vector[i]! + 1
      const second = vector[i + 1]! + 1
      bits |= first | second
      writing[at++] = first | (second << 16)
    }
    if (paired < to) {
      const last = vector[paired]! + 1
      bits |= last
      writing[at++] = last
    }
    if (bits >>> 16 !== 0) {
      writing[begin - 1] = ~length
      at = begin
      for (let i = from; i < to; i++) writing[at++] = vector[i]!
    }
    this.written = at
    this.size++
  }

  /** Moves the oldest record into `entry`. Returns false if the queue is empty. */
  shift(entry: Entry): boolean {
    if (this.size === 0) return false
    if (this.reading !== this.writing && this.read === this.ends[0]) {
      if (this.reading.length === chunkSize && this.spares.length <= this.chunks.length) this.spares.push(this.reading)
      this.chunks.shift()
      this.ends.shift()
      this.reading = this.chunks[0] ?? this.writing
      this.read = 0
    }
    const { reading } = this
    let at = this.read
    entry.number = reading[at++]!
    entry.low = reading[at++]!
    entry.high = reading[at++]!
    const written = reading[at++]!
    const length = written < 0 ? ~written : written
    entry.length = length
    if (entry.vector.length < length) entry.vector = new Int32Array(length * 2)
    const { vector } = entry
    const paired = written < 0 ? 0 : length & ~1
    for (let i = 0; i < paired; i += 2) {
      const both = reading[at++]!
      vector[i] = (both & 0xffff) - 1
      vector[i + 1] = (both >>> 16) - 1
    }
    const more = written < 0 ? 0 : 1
    for (let i = paired; i < length; i++) vector[i] = reading[at++]! - more
    this.read = at
    this.size--
    return true
  }

  private nextChunk(needed: number): void {
    this.chunks.push(this.writing)
    this.ends.push(this.written)
    this.writing = needed <= chunkSize ? this.spares.pop() ?? new Int32Array(chunkSize) : new Int32Array(needed)
    this.written = 0
  }
}

/** One record. It is reused for all states. */
export class Entry {
  number = 0
  low = 0
  high = 0
  length = 0
  vector = new Int32Array(64)
}
