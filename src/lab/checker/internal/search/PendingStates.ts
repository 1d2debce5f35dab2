/**
 * Successors of a breadth-first search that must still be looked up among the visited states.
 *
 * If the table of visited states is larger than the processor's caches, each lookup waits for memory. Most known
 * successors were reached shortly before, and a small table answers for them. The others are collected and looked up
 * together. Measured against the version without this: 1.3 times the states per second on an ABD register with 15
 * million states, 1.1 times on two-phase commit with 1.7 million, and no difference on `paxos` with 4.7 million, whose
 * states have few incoming edges.
 */
import { doubled } from "../tables/Columns.js"
import type { States } from "../tables/StateTable.js"

/** Number of states that are looked up together. */
export const together = 64

/** Size of the small table: one entry per 16 states, and at most 65,536 entries. */
const share = 16
const most = 1 << 16

/** Length of a record's header: fingerprint (2), parent, event, length. */
const head = 5

export class Arrivals {
  size = 0
  cells = new Int32Array(1 << 10)
  /** Start of the first record. Its parts follow the header. */
  private first = 0
  private end = 0
  private recent = new Int32Array(2 << 8)
  /** The result of `warm`. Without it, the compiler would remove the reads. */
  warmed = 0

  get bytes(): number {
    return 4 * (this.cells.length + this.recent.length)
  }

  /** Returns true if the state is not in the small table, and adds it. */
  isFresh(low: number, high: number): boolean {
    const { recent } = this
    const at = (low ^ (high >>> 9)) & (recent.length - 2)
    if (recent[at] === low && recent[at + 1] === high && (low !== 0 || high !== 0)) return false
    recent[at] = low
    recent[at + 1] = high
    return true
  }

  push(low: number, high: number, parent: number, event: number, vector: Int32Array, length: number): void {
    while (this.end + head + length > this.cells.length) this.cells = doubled(this.cells)
    const { cells } = this
    let at = this.end
    cells[at++] = low
    cells[at++] = high
    cells[at++] = parent
    cells[at++] = event
    cells[at++] = length
    for (let i = 0; i < length; i++) cells[at++] = vector[i]!
    this.end = at
    this.size++
  }

  /** Reads the memory locations of all lookups in advance, so that they do not wait for each other. */
  warm(states: States): void {
    if (this.recent.length < 2 * most && this.recent.length * share < 2 * states.size) {
      this.recent = new Int32Array(2 * this.recent.length) // forgotten states are looked up again
    }
    const { cells } = this
    let sum = 0
    for (let i = 0, at = this.first; i < this.size; i++, at += head + cells[at + 4]!) {
      sum ^= states.peek!(cells[at]!, cells[at + 1]!)
    }
    this.warmed = sum
  }

  // ---- the first record

  get low(): number {
    return this.cells[this.first]!
  }

  get high(): number {
    return this.cells[this.first + 1]!
  }

  get parent(): number {
    return this.cells[this.first + 2]!
  }

  get event(): number {
    return this.cells[this.first + 3]!
  }

  get length(): number {
    return this.cells[this.first + 4]!
  }

  /** The index in `cells` where its parts begin. */
  get begin(): number {
    return this.first + head
  }

  /** Removes the first record. */
  drop(): void {
    this.first += head + this.length
    this.size--
    if (this.size === 0) this.first = this.end = 0
  }
}
