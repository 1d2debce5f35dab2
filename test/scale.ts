/** How much the tests try. `SYNOD_SCALE=10` runs ten times as many seeds and generated cases, and the longest searches. */
import process from "node:process"

const given = process.env["SYNOD_SCALE"] ?? "1"
if (!/^[1-9]\d*$/.test(given)) throw new RangeError(`SYNOD_SCALE must be a positive integer, got "${given}"`)

const scale = Number(given)

/** Whether to run the searches that are too long for every change. */
export const isSoak: boolean = scale > 1

/**
 * Returns the number of seeds, rounds or generated cases for this run. `count` is the number in an ordinary run. A soak
 * multiplies `base` by its scale.
 */
export const scaled = (count: number, base = count): number => isSoak ? base * scale : count

/** Returns the seeds from 1 to `scaled(count, base)`. */
export const seedsTo = (count: number, base = count): ReadonlyArray<number> =>
  Array.from({ length: scaled(count, base) }, (_, i) => i + 1)

/** Returns these cases in a soak, and none in an ordinary run. */
export const inSoak = <A>(...cases: ReadonlyArray<A>): ReadonlyArray<A> => isSoak ? cases : []

/** Returns `small` in an ordinary run, and `large` in any soak. It is for sizes and bounds, which do not multiply. */
export const sized = <const A, const B = A>(small: A, large: B): A | B => isSoak ? large : small
