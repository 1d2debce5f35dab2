/** The memory of a kernel, from which arrays are taken and never given back. */
import * as WebAssembly from "../../../../core/internal/webAssembly.js"

const firstBytes = 1 << 20

/**
 * The memory grows to four times its size, and by at most this much. Each growth may start a collection of the whole
 * heap, and memory that was never written takes none of the machine's.
 */
const mostGrowth = 1 << 26

export class Arena {
  readonly memory = WebAssembly.memory(firstBytes)
  /** The whole memory. */
  cells = new Int32Array(this.memory.buffer)
  /** The same memory in 16 bits each. */
  halves = new Uint16Array(this.memory.buffer)
  /** In integers. The first ones stay 0. */
  private used = 4

  get bytes(): number {
    return 4 * this.used
  }

  /** Returns the index of this many integers, which are 0. */
  allocate(length: number): number {
    const at = this.used
    this.used += length + (length & 1)
    if (this.used > this.cells.length) {
      WebAssembly.reserve(this.memory, 4 * this.used + Math.min(12 * this.used, mostGrowth))
      this.cells = new Int32Array(this.memory.buffer)
      this.halves = new Uint16Array(this.memory.buffer)
    }
    return at
  }
}
