/**
 * The set of visited states that several workers share. It stores 64-bit fingerprints in a shared array with open
 * addressing, in two 32-bit cells per state.
 *
 * Guarantee: if several workers add the same fingerprint, exactly one of them is told that it is new. Cells are written
 * once and never cleared:
 * - claim: a compare-exchange writes the low word to a cell that is 0. The winner owns the pair of cells, and the loser
 *   learns the word that is there.
 * - publish: the winner stores the high word, which was 0.
 * - lookup: it reads the low word first. If it differs, the lookup continues with the next pair. If it is equal, the
 *   lookup waits for the high word, which the owner stores next, and compares it.
 *
 * Both words of a key are made non-zero, so 0 means "not written yet" in either cell. A plain read may return 0 for a
 * word that was just written, and then the compare-exchange detects it. It never returns anything else but the final
 * word. All pairs before the place of a key were full when it was added, and stay full, so two workers with the same
 * key reach the same place.
 *
 * A kernel adds states with shared.wat, which claims and publishes in one step.
 *
 * A worker that is terminated between claim and publish would block the workers that wait for it. So threads are
 * terminated only after the search.
 *
 * Places are counted in blocks: each worker reserves several places at a time from a shared counter. If no block is
 * left, `add` throws `Full` before it changes anything. The workers then pause, move to a larger table, and continue.
 *
 * Non-goals: which worker owns which state; freeing memory.
 *
 * Making both words non-zero loses 2^33 of 2^64 fingerprints, which does not noticeably change the probability of a
 * collision.
 */
import type { Global, Memory } from "../../../../core/internal/webAssembly.js"
import * as WebAssembly from "../../../../core/internal/webAssembly.js"
import type { Shape } from "../tables/Capacities.js"
import { capacityOf, offsetOf } from "../tables/Capacities.js"
import type { States, Visited } from "../tables/StateTable.js"
import { sharedModule } from "./SharedModule.js"

/** Replaces a word that is 0. */
const zero = 0x5bd1e995

/** Indices in the shared control words. */
const reserved = 0
const stopping = 1

/** Signals between the running workers. */
export class Control {
  constructor(readonly words: Int32Array) {}

  static make(): Control {
    return new Control(new Int32Array(new SharedArrayBuffer(64)))
  }

  /** Asks all workers to pause. They check it after every 1,024 states. */
  stop(): void {
    Atomics.store(this.words, stopping, 1)
  }

  get isStopping(): boolean {
    return Atomics.load(this.words, stopping) === 1
  }

  /** Sets the number of reserved places. Call it only while all workers are paused. */
  reset(taken: number): void {
    Atomics.store(this.words, reserved, taken)
    Atomics.store(this.words, stopping, 0)
  }

  /** Reserves places. Returns false if that would exceed `most`. */
  take(slots: number, most: number): boolean {
    if (Atomics.add(this.words, reserved, slots) + slots <= most) return true
    Atomics.sub(this.words, reserved, slots)
    return false
  }
}

/** No place is left. The last state must be expanded again when there is room. */
export class Full extends Error {}

/** How many states a table may accept. */
export interface Allocation {
  /** Maximum number of states in total. */
  readonly most: number
  /** Number of places that a worker reserves at a time. */
  readonly block: number
}

/** The cells of a table: in a memory of WebAssembly if possible. */
export type Cells = Int32Array | Memory

/** The exports of shared.wat. */
type Exports = Readonly<Record<"end" | "factor" | "left" | "shift", Global>> & Visited["functions"]

/** Creates empty cells for a shape. */
export const cellsFor = (shape: Shape): Cells => {
  const bytes = 8 * capacityOf(shape)
  try {
    return WebAssembly.sharedMemory(bytes)
  } catch {
    return new Int32Array(new SharedArrayBuffer(bytes)) // there is no WebAssembly, or the table is beyond 4 GiB
  }
}

export class SharedTable implements States {
  /** The coordinator counts the memory of the shared cells. */
  readonly bytes = 0
  last = -1
  private left = 0
  private readonly cells: Int32Array
  private readonly kernel: Exports | undefined
  private readonly capacity: number
  private readonly factor: number
  private readonly shift: number

  /** `size` counts only the states of this worker. It is also the number of its next state. */
  constructor(
    cells: Cells,
    shape: Shape,
    private readonly control: Control,
    private allocation: Allocation,
    public size: number
  ) {
    this.capacity = capacityOf(shape)
    this.factor = shape.factor
    this.shift = shape.shift
    this.cells = new Int32Array(cells.buffer, 0, 2 * this.capacity)
    if (cells instanceof Int32Array) return
    const kernel = this.kernel = WebAssembly.run(sharedModule, cells) as Exports // of shared.wat
    kernel.factor.value = this.factor
    kernel.shift.value = this.shift
    kernel.end.value = 8 * this.capacity
  }

  /** Returns the table for a kernel, or undefined if it is not in a memory of WebAssembly. */
  visited(isUsable: () => boolean): Visited | undefined {
    const { kernel } = this
    if (kernel === undefined) return undefined
    const open = (): void => {
      kernel.left.value = this.left
    }
    const close = (): void => {
      this.size += this.left - kernel.left.value
      this.left = kernel.left.value
    }
    const grow = (): void => {
      close()
      this.refill()
      open()
    }
    return { functions: kernel, isUsable, open, close, grow }
  }

  add(low: number, high: number): boolean {
    const { capacity, cells, factor, shift } = this
    const a = low === 0 ? zero : low
    const b = high === 0 ? zero : high
    for (let i = offsetOf(a, factor, shift);; i = i + 1 === capacity ? 0 : i + 1) {
      let found = cells[2 * i]!
      if (found === 0) {
        if (this.left === 0) this.refill()
        found = Atomics.compareExchange(cells, 2 * i, 0, a)
        if (found === 0) {
          Atomics.store(cells, 2 * i + 1, b)
          this.left--
          this.last = this.size++
          return true
        }
      }
      if (found !== a) continue
      let above = cells[2 * i + 1]!
      while (above === 0) above = Atomics.load(cells, 2 * i + 1)
      if (above === b) return false
    }
  }

  peek(low: number): number {
    return this.cells[2 * offsetOf(low === 0 ? zero : low, this.factor, this.shift)]!
  }

  /**
   * Returns the worker that expands a state which all workers know. Worker 0 starts while the others are still
   * starting, and the first worker to find a state keeps it. So worker 0 gets half as many states as the others, and
   * has about as many after one level.
   */
  static owner(low: number, high: number, workers: number): number {
    return ((Math.imul(low ^ high, 0x85ebca6b) >>> 8) % (2 * workers - 1) + 1) >> 1
  }

  /**
   * Sets the new limits, and gives up the places that were reserved and not used. Call it only while all workers are
   * paused.
   */
  allow(allocation: Allocation): void {
    this.allocation = allocation
    this.left = 0
  }

  /** Copies this worker's part of another table into this one. The copied states are not counted again. */
  move(from: SharedTable, index: number, workers: number): void {
    const { capacity, cells } = from
    const { kernel } = this
    if (kernel !== undefined) kernel.left.value = capacity
    const end = Math.floor((capacity * (index + 1)) / workers)
    for (let i = Math.floor((capacity * index) / workers); i < end; i++) {
      if (cells[2 * i] === 0) continue
      if (kernel === undefined) this.put(cells[2 * i]!, cells[2 * i + 1]!)
      else kernel.add(cells[2 * i]!, cells[2 * i + 1]!)
    }
  }

  /** Adds a fingerprint that is not in the table and is already counted. */
  put(low: number, high: number): void {
    const { cells } = this
    const a = low === 0 ? zero : low
    for (let i = offsetOf(a, this.factor, this.shift);; i = i + 1 === this.capacity ? 0 : i + 1) {
      if (cells[2 * i] !== 0 || Atomics.compareExchange(cells, 2 * i, 0, a) !== 0) continue
      Atomics.store(cells, 2 * i + 1, high === 0 ? zero : high)
      return
    }
  }

  private refill(): void {
    const { block, most } = this.allocation
    if (!this.control.take(block, most)) {
      this.control.stop()
      throw new Full()
    }
    this.left = block
  }
}
