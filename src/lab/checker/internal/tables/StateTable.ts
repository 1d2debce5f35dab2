/**
 * The set of visited states as 64-bit fingerprints. A large one takes 10.7 to 16 bytes per state (8 bytes per cell at a load of
 * 1/2 to 3/4), and half as much again if states are looked up by number. States are numbered from 0.
 *
 * The probability that two of n states share a fingerprint is about n^2 / 2^65.
 */
import type { Memory } from "../../../../core/internal/webAssembly.js"
import * as WebAssembly from "../../../../core/internal/webAssembly.js"
import type { Shape } from "./Capacities.js"
import { capacityOf, larger, mostOf, offsetOf, smallest } from "./Capacities.js"

// An array of integers that grows in place. The first access to a page of memory costs much more than all later ones,
// so a large table that is copied at each growth spends most of its time there.

/** Shorter arrays are copied, because a memory of their own costs more. */
const fewest = 1 << 18

class Expanse {
  /** A private name, because a checkpoint saves the integers and not their memory (`../search/SavedSearch.ts`). */
  #memory: Memory | undefined = undefined

  constructor(public cells: Int32Array) {}

  /** The memory that begins with the array, for a kernel. Undefined if the engine has no room for one. */
  get memory(): Memory | undefined {
    if (this.#memory === undefined) this.move(memoryOf(4 * this.cells.length))
    return this.#memory
  }

  /** Makes the array longer. The new integers are 0. */
  extend(length: number): void {
    const { cells } = this
    if (this.#memory === undefined && length >= fewest) this.move(memoryOf(4 * length))
    if (this.#memory !== undefined && isGrown(this.#memory, 4 * length)) {
      this.cells = new Int32Array(this.#memory.buffer, 0, length)
    } else {
      this.#memory = undefined
      this.cells = new Int32Array(length)
      this.cells.set(cells)
    }
  }

  private move(memory: Memory | undefined): void {
    if (memory === undefined) return
    const cells = new Int32Array(memory.buffer, 0, this.cells.length)
    cells.set(this.cells)
    this.#memory = memory
    this.cells = cells
  }
}

const memoryOf = (bytes: number): Memory | undefined => {
  if (!WebAssembly.isSupported) return undefined
  try {
    return WebAssembly.memory(bytes)
  } catch {
    return undefined // there is no room for another memory
  }
}

/** Returns false if the memory cannot have this size: its limit is 4 GiB. */
const isGrown = (memory: Memory, bytes: number): boolean => {
  try {
    // each growth may start a collection of the whole heap, so a small memory grows ahead
    if (bytes > memory.buffer.byteLength) WebAssembly.reserve(memory, bytes < 1 << 24 ? 3 * bytes : bytes)
    return true
  } catch {
    return false
  }
}

/** Replaces the fingerprint (0, 0), because this marks an empty cell. */
const zero = 0x5bd1e995

/**
 * Returns the shape after a growth. Each growth moves all states, so a small table grows in large steps: by a factor of 4
 * up to 2 MB, and by a factor of 2 up to 16 MB.
 */
const grown = (shape: Shape): Shape => {
  const capacity = capacityOf(shape)
  const twice = larger(larger(shape))
  return capacity < 1 << 18 ? larger(larger(twice)) : capacity < 1 << 21 ? twice : larger(shape)
}

/** A set of states. Only exact sets use the vector. */
export interface States {
  readonly size: number
  /** The number of the state in the last call of `add`. */
  readonly last: number
  readonly bytes: number
  /** Adds a state. Returns whether it is new. */
  readonly add: (low: number, high: number, vector: Int32Array, length: number) => boolean
  /** Reads the memory that `add` will read first. Only sets of fingerprints have it. */
  readonly peek?: (low: number, high: number) => number
}

/** A set of states as a kernel uses it. */
export interface Visited {
  /** What the kernel imports. `add` returns 0 for a known state, 1 for a new one, and 2 if there is no room. */
  readonly functions: Readonly<Record<"add" | "peek", (low: number, high: number) => number>>
  /** Returns false if the functions can no longer be used. */
  readonly isUsable: () => boolean
  /** Call it before the functions are called, after other code has added states. */
  readonly open: () => void
  /** Call it before other code uses the set. */
  readonly close: () => void
  /** Makes room after `add` returned 2. Throws the error of the set if it cannot grow. */
  readonly grow: () => void
}

export class StateTable implements States {
  size = 0
  /** Set only if states are numbered, or if the last state was new. */
  last = -1
  /** Does the work of `move` for a table without numbers, or returns undefined. */
  kernelMove: ((cells: Int32Array, before: number) => ReadonlyArray<number> | undefined) | undefined = undefined
  private shape = smallest
  private capacity = capacityOf(smallest)
  private most = mostOf(this.capacity)
  /** Both words of a fingerprint are adjacent, so that they are in the same cache line. */
  private readonly room = new Expanse(new Int32Array(2 * this.capacity))
  private readonly numberRoom: Expanse | undefined
  private cells = this.room.cells
  private numbers: Int32Array | undefined

  constructor(isNumbered: boolean) {
    this.numberRoom = isNumbered ? new Expanse(new Int32Array(this.capacity)) : undefined
    this.numbers = this.numberRoom?.cells
  }

  get bytes(): number {
    return 4 * this.cells.length + (this.numbers === undefined ? 0 : 4 * this.numbers.length)
  }

  add(low: number, high: number): boolean {
    const { capacity, cells, shape: { factor, shift } } = this
    const a = low === 0 && high === 0 ? zero : low
    let i = offsetOf(a, factor, shift)
    for (;; i = i + 1 === capacity ? 0 : i + 1) {
      const at = cells[2 * i]!
      const above = cells[2 * i + 1]!
      if (at === 0 && above === 0) break
      if (at === a && above === high) {
        if (this.numbers !== undefined) this.last = this.numbers[i]!
        return false
      }
    }
    cells[2 * i] = a
    cells[2 * i + 1] = high
    if (this.numbers !== undefined) this.numbers[i] = this.size
    this.last = this.size++
    if (this.size > this.most) this.grow()
    return true
  }

  peek(low: number, high: number): number {
    const { cells, shape: { factor, shift } } = this
    return cells[2 * offsetOf(low === 0 && high === 0 ? zero : low, factor, shift)]!
  }

  has(low: number, high: number): boolean {
    const { capacity, cells, shape: { factor, shift } } = this
    const a = low === 0 && high === 0 ? zero : low
    for (let i = offsetOf(a, factor, shift);; i = i + 1 === capacity ? 0 : i + 1) {
      const at = cells[2 * i]!
      const above = cells[2 * i + 1]!
      if (at === 0 && above === 0) return false
      if (at === a && above === high) return true
    }
  }

  /** The memory in which a kernel can add states, if they have no numbers there. It changes when the table grows. */
  get memory(): Memory | undefined {
    if (this.numbers !== undefined) return undefined
    const { memory } = this.room
    this.cells = this.room.cells
    return memory
  }

  /** Where a kernel finds a place for a state, and how many states there may be before the table grows. */
  get layout(): Shape & { readonly capacity: number; readonly most: number } {
    const { capacity, most, shape: { factor, shift } } = this
    return { factor, shift, capacity, most }
  }

  /** Counts the states that a kernel has added. */
  count(size: number): void {
    this.size = size
    this.last = size - 1
    if (size > this.most) this.grow()
  }

  /** Calls `visit` for every fingerprint in the set. */
  each(visit: (low: number, high: number) => void): void {
    const { cells } = this
    for (let at = 0; at < cells.length; at += 2) {
      if (cells[at] !== 0 || cells[at + 1] !== 0) visit(cells[at]!, cells[at + 1]!)
    }
  }

  private grow(): void {
    const before = this.capacity
    const { factor, shift } = this.shape = grown(this.shape)
    const capacity = this.capacity = capacityOf(this.shape)
    this.most = mostOf(capacity)
    this.room.extend(2 * capacity)
    this.numberRoom?.extend(capacity)
    const cells = this.cells = this.room.cells
    const numbers = this.numbers = this.numberRoom?.cells
    const aside = this.kernelMove?.(cells, before) ?? this.move(before)
    for (let i = 0; i < aside.length; i += 3) {
      let to = offsetOf(aside[i]!, factor, shift)
      while (cells[2 * to] !== 0 || cells[2 * to + 1] !== 0) to = to + 1 === capacity ? 0 : to + 1
      cells[2 * to] = aside[i]!
      cells[2 * to + 1] = aside[i + 1]!
      if (numbers !== undefined) numbers[to] = aside[i + 2]!
    }
  }

  /**
   * Moves each state to its place in a larger table, beginning with the last one. Its place is not before the old one, so
   * that the states that still have to move are not in the way. Returns the few others, with their numbers.
   */
  private move(before: number): ReadonlyArray<number> {
    const { capacity, cells, numbers, shape: { factor, shift } } = this
    const aside: Array<number> = []
    for (let from = before - 1; from >= 0; from--) {
      const a = cells[2 * from]!
      const b = cells[2 * from + 1]!
      if (a === 0 && b === 0) continue
      cells[2 * from] = 0
      cells[2 * from + 1] = 0
      let to = offsetOf(a, factor, shift)
      if (to >= from) { while (to < capacity && (cells[2 * to] !== 0 || cells[2 * to + 1] !== 0)) to++ }
      if (to < from || to === capacity) aside.push(a, b, numbers === undefined ? 0 : numbers[from]!)
      else {
        cells[2 * to] = a
        cells[2 * to + 1] = b
        if (numbers !== undefined) numbers[to] = numbers[from]!
      }
    }
    return aside
  }
}
