/** The client of all implementations. It raises counters, and checks their answers. */
import { quantile } from "../../../src/lab/benchmark/internal/statistics.js"
import type { Round } from "../../harness/Suite.js"

export interface Shape {
  readonly ids: number
  readonly inFlight: number
  /** The value of each counter before the first round. Defaults to 0. */
  readonly initial?: number
  /** The distance between the ids of two requests. Defaults to 1. */
  readonly stride?: number
  /** Whether each request has a random id instead. */
  readonly isRandom?: boolean
}

export const pause = (millis = 200): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis))

/** Returns the generator of Park and Miller. Each implementation gets the same numbers. */
export const randomBelow = (bound: number): () => number => {
  let state = 1
  return () => (state = state * 48_271 % 2_147_483_647) % bound
}

/** The checksum of a round is the sum by which the counters have risen, according to their answers. */
export const counting = (add: (id: string) => Promise<number>, shape: Shape) => {
  const { ids, inFlight, initial = 0, isRandom = false, stride = 1 } = shape
  const idOf = isRandom ? randomBelow(ids) : (i: number) => i * stride % ids
  const counts = new Int32Array(ids).fill(initial)
  let sent = 0
  return async (n: number): Promise<Round> => {
    const end = sent + n
    let sum = 0
    const caller = async () => {
      while (sent < end) {
        const id = idOf(sent++)
        const rise = Math.max(0, await add(String(id)) - counts[id]!)
        counts[id]! += rise
        sum += rise
      }
    }
    await Promise.all(Array.from({ length: inFlight }, caller))
    return { operations: n, checksum: String(sum) }
  }
}

/**
 * A round plans `n` arrivals evenly over `seconds`, and its value is the 99th percentile of their latencies. A latency
 * counts from the planned arrival, so it includes the wait for a free connection.
 */
export const arriving = (add: (id: string) => Promise<number>, shape: Shape, seconds: number) => {
  let plan = { next: 0, gap: 0 }
  let latencies: Array<number> = []
  const raise = counting(async (id) => {
    const arrival = plan.next += plan.gap
    while (performance.now() < arrival) await pause(arrival - performance.now())
    const count = await add(id)
    latencies.push(performance.now() - arrival)
    return count
  }, shape)
  return async (n: number): Promise<Round> => {
    plan = { next: performance.now(), gap: 1_000 * seconds / n }
    latencies = []
    const round = await raise(n)
    const figures = { "ms at the median": quantile(latencies, 0.5), "arrivals a second": n / seconds }
    return { ...round, value: quantile(latencies, 0.99), figures }
  }
}

export const untilServing = async (add: (id: string) => Promise<number>): Promise<void> => {
  while (await add("probe").then(() => false, () => true)) await pause()
}
