/** When a search gives its waiting states to a batch, and how it takes them back. */
import type { Batch, Course, Space } from "../space/Space.js"
import { Entry, type Frontier } from "./Frontier.js"

/** Number of states that a search expands before it prepares to expand many together. */
const fewest = 512

/** Number of states before the limit at which the search visits one state at a time again, to end exactly there. */
const farEnough = 1 << 18

/** Whether a batch saves time, if this many states are expanded, and `left` more may be found. */
export const isWorthwhile = (expanded: number, left: number): boolean => expanded >= fewest && left >= farEnough

/** Returns how many states may be visited at a time: up to the next checkpoint, and far from the limit. */
export const mostTogether = (expanded: number, left: number): number =>
  Math.min(((1_022 - expanded) & 1_023) + 1, Math.floor(left / 4_096))

/** Returns a batch with all waiting states, or undefined if the space has none. */
export const batchOf = (space: Space, course: Course, frontier: Frontier): Batch | undefined => {
  const batch = space.batch?.(course)
  const state = new Entry()
  if (batch !== undefined) { while (frontier.shift(state)) batch.add(state) }
  return batch
}

/** Takes all waiting states back. */
export const moveAll = (batch: Batch, frontier: Frontier): void => {
  const state = new Entry()
  while (batch.shift(state)) frontier.push(state.number, state.low, state.high, state.vector, state.length)
}
