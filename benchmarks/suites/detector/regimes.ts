/**
 * What a detector suffers in an hour: the four regimes of the table, with what is drawn in them. Integers and tables
 * alone, so that equal seeds give equal hours everywhere.
 */
import { Prng } from "synod"

export interface Regime {
  readonly name: string
  /** Of a message, in milliseconds. */
  readonly delay: (prng: Prng.Prng) => number
  readonly lossPercent: number
  /** Every node stands still for 100 to 900 ms, on average so often; 0: never. */
  readonly pauseEveryMillis: number
}

const between = (prng: Prng.Prng, least: number, most: number): number => least + prng.below(most - least + 1)

/** Half of the messages take 20 to 40 ms, a quarter twice that, and so on up to 2.5 s: a Pareto tail of index 1. */
const heavyTail = (prng: Prng.Prng): number => between(prng, 20, 40) << Math.min(6, Math.clz32(prng.next() | 1))

export const regimes: ReadonlyArray<Regime> = [
  { name: "LAN", delay: (prng) => between(prng, 1, 3), lossPercent: 0, pauseEveryMillis: 0 },
  { name: "WAN, 10 % loss", delay: (prng) => between(prng, 40, 120), lossPercent: 10, pauseEveryMillis: 0 },
  { name: "GC pauses", delay: (prng) => between(prng, 1, 3), lossPercent: 0, pauseEveryMillis: 25_000 },
  { name: "heavy tail, 10 % loss", delay: heavyTail, lossPercent: 10, pauseEveryMillis: 0 }
]
