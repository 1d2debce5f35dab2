/**
 * Checks the zones of a register in which each value is written once. See `unambiguous.ts`. Uses typed arrays, because
 * a history may have a million operations.
 */
import type { Accessed, Problem } from "./problem.js"

const OPEN = Number.POSITIVE_INFINITY

export const makeRegisterProblem = (operations: ReadonlyArray<Accessed>, initial: unknown): Problem | undefined => {
  const n = operations.length
  // Cluster 0 belongs to the initial value. The others belong to the writes, in order.
  const clusterOf = new Int32Array(n)
  const writerOf = [-1]
  const byValue = new Map<unknown, number>([[initial, 0]])
  for (let i = 0; i < n; i++) {
    const { kind, value } = operations[i]!
    if (kind !== "write" && kind !== "read") return undefined
    if (kind === "read") continue
    clusterOf[i] = writerOf.push(i) - 1
    byValue.set(value, byValue.has(value) ? -2 : clusterOf[i]!)
  }
  const calls = new Float64Array(n)
  const returns = new Float64Array(n)
  for (let i = 0; i < n; i++) {
    const { call, kind, return: end, value } = operations[i]!
    calls[i] = call
    returns[i] = end
    if (kind === "write") continue
    const cluster = end === OPEN ? 0 : byValue.get(value) ?? -1
    if (cluster === -2) return undefined
    clusterOf[i] = cluster
  }
  return registerProblem(calls, returns, clusterOf, Int32Array.from(writerOf))
}

/** The zone of each cluster, from its earliest return to its latest call, and its number of operations. */
interface Zones {
  readonly start: Float64Array
  readonly end: Float64Array
  readonly size: Int32Array
}

const registerProblem = (
  calls: Float64Array,
  returns: Float64Array,
  clusterOf: Int32Array,
  writerOf: Int32Array
): Problem => {
  const n = calls.length
  const clusters = writerOf.length
  /** The zones before `cut`. Undefined if a read returned before its write was called, or has no write. */
  const zonesBefore = (cut: number): Zones | undefined => {
    const start = new Float64Array(clusters).fill(OPEN)
    const end = new Float64Array(clusters).fill(-1)
    const size = new Int32Array(clusters)
    start[0] = -1
    for (let i = 0; i < n; i++) {
      if (calls[i]! >= cut) continue
      const cluster = clusterOf[i]!
      const isWrite = cluster > 0 && writerOf[cluster] === i
      const returned = returns[i]! < cut ? returns[i]! : OPEN
      if (returned === OPEN && !isWrite) continue
      if (cluster < 0) return undefined
      if (!isWrite && cluster > 0 && calls[writerOf[cluster]!]! > returned) return undefined
      if (returned < start[cluster]!) start[cluster] = returned
      if (calls[i]! > end[cluster]!) end[cluster] = calls[i]!
      size[cluster]!++
    }
    return { start, end, size }
  }
  // An open write that nobody read has no zone, because it need not take effect.
  const isPresent = ({ size, start }: Zones, cluster: number) => size[cluster]! > 0 && start[cluster] !== OPEN

  /** Returns the forward zones sorted by start, or undefined if two overlap. */
  const forwardZones = (zones: Zones): Int32Array | undefined => {
    const keys = new Float64Array(clusters)
    let count = 0
    for (let cluster = 0; cluster < clusters; cluster++) {
      if (!isPresent(zones, cluster) || zones.start[cluster]! > zones.end[cluster]!) continue
      keys[count++] = (zones.start[cluster]! + 1) * clusters + cluster
    }
    const sorted = keys.subarray(0, count).sort()
    const order = Int32Array.from(sorted, (key) => key % clusters)
    for (let i = 1; i < count; i++) if (zones.start[order[i]!]! < zones.end[order[i - 1]!]!) return undefined
    return order
  }
  const isExplained = (cut: number): boolean => {
    const zones = zonesBefore(cut)
    if (zones === undefined) return false
    const forward = forwardZones(zones)
    if (forward === undefined) return false
    for (let cluster = 0; cluster < clusters; cluster++) {
      if (!isPresent(zones, cluster) || zones.start[cluster]! <= zones.end[cluster]!) continue
      const around = lastBefore(zones, forward, zones.end[cluster]!)
      if (around >= 0 && zones.start[cluster]! < zones.end[around]!) return false
    }
    return true
  }

  /**
   * Places a forward zone at its start, and a backward zone just after its latest call. If a forward zone covers that
   * point, the backward zone follows the whole forward zone. It ends later, because otherwise it would be covered.
   */
  const order = (cut: number): ReadonlyArray<number> => {
    const zones = zonesBefore(cut)!
    const placed: Array<readonly [point: number, rank: number, cluster: number]> = []
    for (let cluster = 0; cluster < clusters; cluster++) {
      if (!isPresent(zones, cluster)) continue
      const [start, end] = [zones.start[cluster]!, zones.end[cluster]!]
      if (start <= end || cluster === 0) {
        placed.push([start - 0.5, 1, cluster])
        continue
      }
      placed.push([end + 0.5, 0, cluster])
    }
    placed.sort((a, b) => a[0] - b[0] || a[1] - b[1])
    const members: Array<Array<number>> = Array.from({ length: clusters }, () => [])
    for (let i = 0; i < n; i++) {
      const cluster = clusterOf[i]!
      if (cluster < 0 || calls[i]! >= cut || writerOf[cluster] === i || returns[i]! >= cut) continue
      members[cluster]!.push(i)
    }
    const result: Array<number> = []
    for (const [, , cluster] of placed) {
      if (cluster > 0) result.push(writerOf[cluster]!)
      for (const read of members[cluster]!) result.push(read)
    }
    return result
  }
  return { isExplained, order }
}

/** The last forward zone that starts before a position, or -1. */
const lastBefore = (zones: Zones, forward: Int32Array, position: number): number => {
  let low = 0
  let high = forward.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (zones.start[forward[middle]!]! < position) low = middle + 1
    else high = middle
  }
  return low === 0 ? -1 : forward[low - 1]!
}
