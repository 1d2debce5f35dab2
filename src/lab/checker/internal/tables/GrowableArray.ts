/**
 * An array of integers that grows in place. The first access to a page of memory costs much more than all later ones,
 * so a large table that is copied at each growth spends most of its time there.
 */
import type { Memory } from "../../../../core/internal/webAssembly.js"
import * as WebAssembly from "../../../../core/internal/webAssembly.js"

/** Shorter arrays are copied, because a memory of their own costs more. */
const fewest = 1 << 18

export class Expanse {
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
