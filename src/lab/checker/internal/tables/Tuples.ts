/** Numbers tuples of small integers. Equal tuples have equal numbers, counted from 1. */
import { Grid } from "./Grid.js"

export class Tuples {
  private readonly prefixes = new Grid()

  /** Returns the number of the tuple at these indices of the vector. */
  of(vector: Int32Array, positions: Int32Array): number {
    const { prefixes } = this
    let prefix = 0
    for (let i = 0; i < positions.length; i++) {
      const component = vector[positions[i]!]!
      let next = prefixes.get(prefix, component)
      if (next < 0) {
        next = prefixes.size + 1
        prefixes.set(prefix, component, next)
      }
      prefix = next
    }
    return prefix
  }
}
