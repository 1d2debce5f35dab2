/**
 * A map from pairs of small integers to integers. It uses open addressing in one typed array, and stores a pair next to
 * its value, so that they are usually in the same cache line. The tests compare it with a Map that has text keys
 * (test/lab/checker).
 */
const initialSize = 256

export class PairTable {
  size = 0
  private mask = initialSize - 1
  /** Entries of `first, second, value`. `first` is -1 if the entry is empty. */
  private cells = new Int32Array(3 * initialSize).fill(-1)

  /** Returns the value of a pair, or -1. */
  get(a: number, b: number): number {
    const { cells, mask } = this
    for (let i = slot(a, b) & mask;; i = (i + 1) & mask) {
      const at = cells[3 * i]!
      if (at === a && cells[3 * i + 1] === b) return cells[3 * i + 2]!
      if (at === -1) return -1
    }
  }

  /** Adds a pair that is not in the map. `a` must be non-negative. */
  set(a: number, b: number, result: number): void {
    if (this.size * 4 > this.mask * 3) this.grow()
    this.put(a, b, result)
    this.size++
  }

  private put(a: number, b: number, result: number): void {
    const { cells, mask } = this
    let i = slot(a, b) & mask
    while (cells[3 * i] !== -1) i = (i + 1) & mask
    cells[3 * i] = a
    cells[3 * i + 1] = b
    cells[3 * i + 2] = result
  }

  private grow(): void {
    const { cells } = this
    this.mask = 2 * this.mask + 1
    this.cells = new Int32Array(2 * cells.length).fill(-1)
    for (let at = 0; at < cells.length; at += 3) {
      if (cells[at] !== -1) this.put(cells[at]!, cells[at + 1]!, cells[at + 2]!)
    }
  }
}

const slot = (a: number, b: number): number => {
  const h = Math.imul(a, 0x9e3779b1) ^ Math.imul(b, 0x85ebca6b)
  return h ^ (h >>> 15)
}
