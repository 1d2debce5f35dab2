/**
 * The vertices that the edges of a file name, with their positions in ascending order. Memory follows the number of
 * edges, however large the ids are.
 *
 * An id up to 2^53 - 1 is stored as a number. Larger ids are kept exactly in a separate list, and represented by
 * negative numbers: -1 for the first, -2 for the second.
 */

/** Ascending ids. They are exact if some are above 2^53 - 1. */
export type Ids = Float64Array | BigUint64Array

/** The largest id. */
const maxId = 2n ** 64n - 1n

/** How messages describe ids. */
export const expectedId = "vertices that are integers from 0 to 2^64 - 1"

/** Reads ids from text. */
export class IdReader {
  /** Ids above 2^53 - 1, in the order of their appearance. */
  readonly large: Array<bigint> = []
  private readonly numbers = new Map<bigint, number>()

  /**
   * Returns the number for an id, or `undefined` for an invalid id. `12.0` is valid, because tables with gaps contain
   * it. `1.2E+15` has lost digits and is invalid.
   */
  read(text: string): number | undefined {
    const digits = /^\+?(\d+)(?:\.0*)?$/.exec(text)?.[1]
    if (digits === undefined) return undefined
    const number = Number(digits)
    return Number.isSafeInteger(number) ? number : this.numberOf(BigInt(digits))
  }

  private numberOf(id: bigint): number | undefined {
    if (id > maxId) return undefined
    const known = this.numbers.get(id)
    if (known !== undefined) return known
    this.large.push(id)
    this.numbers.set(id, -this.large.length)
    return -this.large.length
  }
}

/** Positions by number, without gaps for missing ids. */
class Positions {
  private keys: Float64Array
  /** Each entry is the position plus one. 0 means free. */
  private places: Uint32Array
  private count = 0

  constructor(expected: number) {
    const size = 2 ** Math.max(4, Math.ceil(Math.log2(2 * expected + 1)))
    this.keys = new Float64Array(size)
    this.places = new Uint32Array(size)
  }

  /** Returns the position of a number, or -1. */
  get(key: number): number {
    return this.places[this.slotOf(key)]! - 1
  }

  /** Returns the position of a number. A new number gets the next position. */
  add(key: number): number {
    const slot = this.slotOf(key)
    if (this.places[slot] !== 0) return this.places[slot]! - 1
    this.keys[slot] = key
    this.places[slot] = ++this.count
    if (2 * this.count > this.keys.length) this.grow()
    return this.count - 1
  }

  /** Returns the numbers by position. */
  all(): Float64Array {
    const all = new Float64Array(this.count)
    this.places.forEach((position, slot) => {
      if (position !== 0) all[position - 1] = this.keys[slot]!
    })
    return all
  }

  private slotOf(key: number): number {
    const { keys, places: positions } = this
    const mask = keys.length - 1
    const mixed = Math.imul((key >>> 0) ^ Math.imul(Math.floor(key / 0x100000000), 0x85ebca6b), 0x9e3779b1)
    let slot = (mixed ^ (mixed >>> 15)) & mask
    while (positions[slot] !== 0 && keys[slot] !== key) slot = (slot + 1) & mask
    return slot
  }

  private grow(): void {
    const { keys, places: positions } = this
    this.keys = new Float64Array(2 * keys.length)
    this.places = new Uint32Array(2 * keys.length)
    positions.forEach((position, slot) => {
      if (position === 0) return
      const to = this.slotOf(keys[slot]!)
      this.keys[to] = keys[slot]!
      this.places[to] = position
    })
  }
}

/** Whether a table with an entry for each number up to the largest is as small as the edges. */
const isCompact = (largest: number, count: number): boolean => largest < 4 * count + 1_024

/** Returns a function from the number of an id to its position in a list, or -1. */
export const placesIn = (ids: Ids, { large }: IdReader): (number: number) => number => {
  const safe = ids instanceof Float64Array ? ids : Float64Array.from(ids.subarray(0, safeIn(ids)), Number)
  const positions = new Map(
    ids instanceof Float64Array ? [] : Array.from(ids.subarray(safe.length), (id, i) => [id, safe.length + i])
  )
  const largest = safe.at(-1) ?? -1
  if (isCompact(largest, safe.length)) {
    const table = new Int32Array(largest + 1).fill(-1)
    safe.forEach((id, position) => table[id] = position)
    return (number) => number >= 0 ? table[number] ?? -1 : positions.get(large[-number - 1]!) ?? -1
  }
  const table = new Positions(safe.length)
  for (const id of safe) table.add(id)
  return (number) => number >= 0 ? table.get(number) : positions.get(large[-number - 1]!) ?? -1
}

/** Returns the number of ids up to 2^53 - 1 in an ascending list. */
const safeIn = (ids: BigUint64Array): number => {
  const first = ids.findIndex((id) => id > BigInt(Number.MAX_SAFE_INTEGER))
  return first < 0 ? ids.length : first
}

/**
 * Returns the ids of distinct numbers in ascending order. It sorts `numbers` in place if the reader has found no id
 * above 2^53 - 1.
 */
export const idsOf = (numbers: Float64Array, { large }: IdReader): Ids =>
  large.length === 0
    ? numbers.sort()
    : BigUint64Array.from(numbers, (number) => number < 0 ? large[-number - 1]! : BigInt(number)).sort()

/** The ids that edges name, and the edges between their positions. */
export interface Numbered {
  readonly ids: Ids
  readonly sources: Uint32Array
  readonly targets: Uint32Array
}

/** Numbers the vertices that edges name, in the order of their ids. */
export const numbered = (sources: Float64Array, targets: Float64Array, reader: IdReader): Numbered => {
  let largest = -1
  for (let i = 0; i < sources.length; i++) {
    if (sources[i]! > largest) largest = sources[i]!
    if (targets[i]! > largest) largest = targets[i]!
  }
  if (reader.large.length === 0 && isCompact(largest, sources.length)) return inTable(sources, targets, largest)
  const positions = new Positions(1_024)
  const from = new Uint32Array(sources.length)
  const to = new Uint32Array(targets.length)
  for (let i = 0; i < sources.length; i++) {
    from[i] = positions.add(sources[i]!)
    to[i] = positions.add(targets[i]!)
  }
  const inOrder = positions.all()
  const ids = idsOf(inOrder.slice(), reader)
  const positionOf = placesIn(ids, reader)
  const ranks = Uint32Array.from(inOrder, positionOf)
  return { ids, sources: from.map((position) => ranks[position]!), targets: to.map((position) => ranks[position]!) }
}

const inTable = (sources: Float64Array, targets: Float64Array, largest: number): Numbered => {
  const positions = new Uint32Array(largest + 1)
  for (let i = 0; i < sources.length; i++) positions[sources[i]!] = positions[targets[i]!] = 1
  let count = 0
  for (let id = 0; id <= largest; id++) count += positions[id]!
  const ids = new Float64Array(count)
  for (let id = 0, position = 0; id <= largest; id++) {
    if (positions[id] === 0) continue
    ids[position] = id
    positions[id] = position++
  }
  const from = new Uint32Array(sources.length)
  const to = new Uint32Array(targets.length)
  for (let i = 0; i < sources.length; i++) {
    from[i] = positions[sources[i]!]!
    to[i] = positions[targets[i]!]!
  }
  return { ids, sources: from, targets: to }
}
