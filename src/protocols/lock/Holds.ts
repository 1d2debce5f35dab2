/**
 * The holds of a name, with the sum of their units. The sum is no part of the state. It is computed at the first
 * request for a held name, and each change passes it on to the next list, so a request does not read the other holds.
 *
 * @internal
 */
import type { Hold } from "./Types.js"

type Holds = ReadonlyArray<Hold>

const sums = new WeakMap<Holds, number>()

export const unitsOf = (hold: Hold): number => hold.requests.reduce((units, { mode }) => Math.max(units, mode.units), 0)

export const unitsIn = (holds: Holds): number => {
  const sum = sums.get(holds) ?? holds.reduce((units, hold) => units + unitsOf(hold), 0)
  sums.set(holds, sum)
  return sum
}

/** Returns the holds with another one at an index, or without the one that is there. The index may be their length. */
export const replace = (holds: Holds, index: number, hold: Hold | undefined): Holds => {
  const next = hold === undefined ? holds.toSpliced(index, 1) : holds.toSpliced(index, 1, hold)
  const sum = sums.get(holds)
  if (sum !== undefined) sums.set(next, sum - unitsOrZero(holds[index]) + unitsOrZero(hold))
  return next
}

const unitsOrZero = (hold: Hold | undefined): number => hold === undefined ? 0 : unitsOf(hold)
