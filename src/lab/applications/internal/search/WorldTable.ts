/** Gives each state a number. It compares whole states, and keeps them outside of the heap. */
import { mixed } from "./Symmetry.js"
import type { World } from "./Worlds.js"

const hashOf = (world: World): number => {
  let hash = 0
  for (const cell of world) hash = (hash + mixed(cell)) | 0
  return hash
}

export class WorldTable {
  private cells = new Int32Array(1_024)
  /** Where each state begins, and where the last one ends. */
  private readonly starts = [0]
  private buckets = new Int32Array(1_024).fill(-1)

  get size(): number {
    return this.starts.length - 1
  }

  worldOf(number: number): World {
    const world: Array<number> = []
    for (let at = this.starts[number]!; at < this.starts[number + 1]!; at++) world.push(this.cells[at]!)
    return world
  }

  private bucketOf(world: World): number {
    const { buckets, cells, starts } = this
    for (let hash = hashOf(world);; hash++) {
      const bucket = hash & (buckets.length - 1)
      const number = buckets[bucket]!
      if (number < 0) return bucket
      const start = starts[number]!
      let same = starts[number + 1]! - start === world.length ? 0 : -1
      while (same >= 0 && same < world.length && cells[start + same] === world[same]) same++
      if (same === world.length) return bucket
    }
  }

  numberOf(world: World): number {
    const bucket = this.bucketOf(world)
    if (this.buckets[bucket]! >= 0) return this.buckets[bucket]!
    const [number, start] = [this.size, this.starts.at(-1)!]
    if (start + world.length > this.cells.length) {
      const { cells } = this
      this.cells = new Int32Array(2 * (start + world.length))
      this.cells.set(cells)
    }
    this.cells.set(world, start)
    this.starts.push(start + world.length)
    this.buckets[bucket] = number
    if (2 * number > this.buckets.length) {
      this.buckets = new Int32Array(4 * this.buckets.length).fill(-1)
      for (let one = 0; one <= number; one++) this.buckets[this.bucketOf(this.worldOf(one))] = one
    }
    return number
  }
}
