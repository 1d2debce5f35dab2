/**
 * Columns of integers that grow by segments. Large arrays are never copied, and at most one segment is partly unused.
 * Values that were never set are 0.
 */
const bits = 12
const segmentSize = 1 << bits
const mask = segmentSize - 1
const firstSize = 1 << 8

type Cells = Uint8Array | Uint16Array | Int32Array

/** The length of the segment with this index. Only the first segment starts small. */
const lengthFor = (at: number): number => {
  if (at > mask) return segmentSize
  let length = firstSize
  while (length <= at) length *= 2
  return length
}

/** A column of 32-bit integers. */
export class Wide {
  bytes = 0
  private readonly segments: Array<Int32Array> = []

  get(at: number): number {
    return this.segments[at >> bits]![at & mask]!
  }

  set(at: number, value: number): void {
    const segment = this.segments[at >> bits]
    if (segment === undefined || (at & mask) >= segment.length) {
      this.reserve(at)
      this.segments[at >> bits]![at & mask] = value
    } else segment[at & mask] = value
  }

  /** Sets the values from index `at`. */
  write(at: number, values: Int32Array): void {
    for (let from = 0; from < values.length;) {
      const index = at + from
      const count = Math.min(values.length - from, segmentSize - (index & mask))
      this.reserve(index + count - 1)
      this.segments[index >> bits]!.set(values.subarray(from, from + count), index & mask)
      from += count
    }
  }

  /** Makes room for all indices up to `at`. */
  reserve(at: number): void {
    // all segments before the last one are full-sized
    for (let number = Math.max(0, this.segments.length - 1); number <= at >> bits; number++) {
      const before = this.segments[number]
      const length = number < at >> bits ? segmentSize : lengthFor(at)
      if (before !== undefined && before.length >= length) continue
      const segment = new Int32Array(length)
      if (before !== undefined) segment.set(before)
      this.segments[number] = segment
      this.bytes += 4 * (length - (before?.length ?? 0))
    }
  }
}

/** A column of non-negative integers. Each segment uses 1, 2 or 4 bytes per number, depending on its largest one. */
export class Narrow {
  bytes = 0
  private readonly segments: Array<Cells> = []
  /** The largest number that each segment can hold. */
  private readonly limits: Array<number> = []

  get(at: number): number {
    return this.segments[at >> bits]![at & mask]!
  }

  set(at: number, value: number): void {
    const number = at >> bits
    const segment = this.segments[number]
    if (segment === undefined || (at & mask) >= segment.length || value > this.limits[number]!) {
      this.make(number, at & mask, value)
    } else segment[at & mask] = value
  }

  /** Sets the values from index `at`. None is larger than `largest`. */
  write(at: number, values: Int32Array, largest: number): void {
    for (let from = 0; from < values.length;) {
      const index = at + from
      const count = Math.min(values.length - from, segmentSize - (index & mask))
      this.set(index + count - 1, largest) // makes room
      this.segments[index >> bits]!.set(values.subarray(from, from + count), index & mask)
      from += count
    }
  }

  private make(number: number, offset: number, value: number): void {
    for (let missing = this.segments.length; missing < number; missing++) this.make(missing, mask, 0)
    const before = this.segments[number]
    const most = Math.max(value, this.limits[number] ?? 0)
    const length = Math.max(before?.length ?? 0, number === 0 ? lengthFor(offset) : segmentSize)
    const segment = most <= 0xff
      ? new Uint8Array(length)
      : most <= 0xffff
      ? new Uint16Array(length)
      : new Int32Array(length)
    if (before !== undefined) segment.set(before)
    segment[offset] = value
    this.segments[number] = segment
    this.limits[number] = most <= 0xff ? 0xff : most <= 0xffff ? 0xffff : 0x7fffffff
    this.bytes += segment.byteLength - (before?.byteLength ?? 0)
  }
}

/** A column of bits. */
export class Marks {
  private values = new Uint8Array(1 << 7)

  get bytes(): number {
    return this.values.length
  }

  set(at: number, value: boolean): void {
    while (at >> 3 >= this.values.length) this.values = doubled(this.values)
    const bit = 1 << (at & 7)
    if (value) this.values[at >> 3]! |= bit
    else this.values[at >> 3]! &= ~bit
  }

  /** Whether any bit is set. */
  get isAny(): boolean {
    return this.values.some((bits) => bits !== 0)
  }

  has(at: number): boolean {
    return (this.values[at >> 3]! & (1 << (at & 7))) !== 0
  }
}

/** Returns a copy with twice the length. */
export const doubled = <A extends Int32Array | Uint8Array>(array: A): A => {
  const longer =
    // it has the same class
    (array instanceof Int32Array ? new Int32Array(array.length * 2) : new Uint8Array(array.length * 2)) as A
  longer.set(array)
  return longer
}
