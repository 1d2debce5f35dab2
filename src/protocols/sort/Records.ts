/**
 * Sorts records of a fixed width by a prefix, bytewise. Equal records keep their order.
 *
 * The first bytes of a key and the index of the record form a 64-bit number, which the radix kernel sorts. Records with
 * equal first bytes are then sorted by the following bytes. Finally each record is moved once.
 *
 * @since 0.1.0
 */
import type { Order, Partitioned } from "./Partition.js"
import * as Radix from "./Radix.js"
import type { Cut, Plain } from "./Splitters.js"

/**
 * `width` and `key` in bytes. The key is the prefix. The width is a multiple of 4, and the key has at least 8 bytes.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly width: number
  readonly key: number
}

/**
 * Compares the records at the positions `a` and `b` by their keys. Returns a negative number, 0, or a positive number.
 *
 * @since 0.1.0
 * @category ordering
 */
export const compare = (records: Uint8Array, { key, width }: Shape, a: number, b: number): number => {
  for (let i = 0; i < key; i++) {
    const difference = records[a * width + i]! - records[b * width + i]!
    if (difference !== 0) return difference
  }
  return 0
}

/**
 * Returns the records in order, as a new array. The maximum is 2^32 records.
 *
 * @since 0.1.0
 * @category sorting
 */
export const sort = (records: Uint8Array, shape: Shape): Uint8Array<ArrayBuffer> => {
  const order = new Uint32Array(records.length / shape.width)
  arrange(records, shape, order, 0)
  return gather(records, shape.width, order)
}

/** Fewer records are sorted by comparisons. */
const fewest = 64

/**
 * Sorts the records in `order`, whose keys agree in the first `skipped` bytes. If `skipped` is 0, it sorts all records
 * and ignores the content of `order`.
 */
const arrange = (records: Uint8Array, shape: Shape, order: Uint32Array, skipped: number): void => {
  const { key, width } = shape
  const count = order.length
  const indexBits = Math.max(1, Math.ceil(Math.log2(count)))
  const halves = new Uint32Array(count * 2)
  const mask = indexBits >= 32 ? 0 : (-1 << indexBits) >>> 0
  const [left, right] = [maskOf(key - skipped), maskOf(key - skipped - 4) & mask]
  const before = skipped === 0 ? undefined : order.slice()
  for (let i = 0; i < count; i++) {
    const at = (before === undefined ? i : before[i]!) * width + skipped
    halves[2 * i + 1] = word(records, at) & left
    halves[2 * i] = ((word(records, at + 4) & right) | i) >>> 0
  }
  Radix.sort(new BigUint64Array(halves.buffer), indexBits >> 3)

  for (let i = 0; i < count; i++) {
    const position = (halves[2 * i]! & ~mask) >>> 0
    order[i] = before === undefined ? position : before[position]!
  }
  const seen = skipped + ((64 - indexBits) >> 3)
  if (seen >= key) return
  const isAlike = (a: number, b: number): boolean =>
    halves[2 * a + 1] === halves[2 * b + 1] && ((halves[2 * a]! ^ halves[2 * b]!) & mask) === 0
  for (let from = 0; from < count;) {
    let end = from + 1
    while (end < count && isAlike(from, end)) end++
    const alike = order.subarray(from, end)
    if (alike.length >= fewest) arrange(records, shape, alike, seen)
    else if (alike.length > 1) alike.sort((a, b) => compare(records, shape, a, b) || a - b)
    from = end
  }
}

/** Returns a mask for the bytes of a word that belong to a key with `left` bytes left. */
const maskOf = (left: number): number => left >= 4 ? -1 : left <= 0 ? 0 : -1 << (8 * (4 - left))

const word = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0

/** Copies word by word. Calling `set` for each record takes 2 to 3 times as long. */
const gather = (records: Uint8Array, width: number, order: Uint32Array): Uint8Array<ArrayBuffer> => {
  const aligned = records.byteOffset % 4 === 0 ? records : records.slice()
  const from = new Uint32Array(aligned.buffer, aligned.byteOffset, aligned.length / 4)
  const to = new Uint32Array(from.length)
  const words = width / 4
  let at = 0
  for (const index of order) {
    const start = index * words
    for (let i = start; i < start + words; i++) to[at++] = from[i]!
  }
  return new Uint8Array(to.buffer)
}

/**
 * Returns a checksum that does not depend on the order of the records: the sum of all 32-bit words, modulo 2^32. The
 * array must start at a multiple of 4 in its buffer.
 *
 * @since 0.1.0
 * @category accessors
 */
export const sumOf = (records: Uint8Array): number => {
  let sum = 0
  for (const word of new Uint32Array(records.buffer, records.byteOffset, records.length / 4)) sum = (sum + word) | 0
  return sum >>> 0
}

/**
 * Partitions records into at most `Partition.mostPartitions` partitions. The keys of the splitters are strings with a
 * character for each byte.
 *
 * @since 0.1.0
 * @category partitioning
 */
export const partition = (records: Uint8Array, shape: Shape, { cuts, first, parts, room }: Order): Partitioned => {
  const sum = sumOf(records)
  const count = records.length / shape.width
  if (cuts.length === 0) return { owned: [records], sizes: [count], sum }
  const sizes = Array.from(cuts, () => 0).concat(0)
  const names = new Uint16Array(count)
  for (let index = 0; index < count; index++) {
    let part = 0
    let end = cuts.length
    while (part < end) {
      const middle = (part + end) >>> 1
      if (isBefore(records, shape, index, first, cuts[middle]!)) end = middle
      else part = middle + 1
    }
    names[index] = part
    sizes[part]!++
  }
  const words = shape.width / 4
  const from = new Uint32Array(records.buffer, records.byteOffset, records.length / 4)
  const owned: Array<Uint8Array> = []
  const targets: Array<Uint32Array> = []
  const positions: Array<number> = []
  for (let part = 0; part < sizes.length; part += parts) {
    let size = 0
    for (const own of sizes.slice(part, part + parts)) {
      positions.push(size)
      size += own * words
    }
    const own = room(size * 4)
    owned.push(own)
    targets.push(new Uint32Array(own.buffer, own.byteOffset, size))
  }
  for (let index = 0, at = 0; index < count; index++) {
    const part = names[index]!
    const target = targets[Math.floor(part / parts)]!
    let position = positions[part]!
    for (const end = at + words; at < end; at++) target[position++] = from[at]!
    positions[part] = position
  }
  return { owned, sizes, sum }
}

const isBefore = (
  records: Uint8Array,
  { key, width }: Shape,
  record: number,
  { index, split }: Order["first"],
  cut: Cut<Plain>
): boolean => {
  const text = cut.key as string // `Kinds` uses strings as the keys of records
  for (let i = 0, at = record * width; i < key; i++, at++) {
    const difference = records[at]! - text.charCodeAt(i)
    if (difference !== 0) return difference < 0
  }
  return split < cut.split || (split === cut.split && index + record < cut.index)
}
