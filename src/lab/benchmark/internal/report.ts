/** The result of a benchmark, as plain data. `synod bench --json` prints it. Times are in milliseconds. */
import type { Load } from "./definition.js"
import type { Spread } from "./statistics.js"

export type Place = "simulator" | "processes" | "cluster"

export interface Latency {
  readonly p50: number
  readonly p90: number
  readonly p99: number
  readonly max: number
}

/** One stretch of a round, for the charts. */
export interface Sample {
  readonly atMillis: number
  /** Right results per second. */
  readonly rate: number
  readonly errors: number
  /** Absent if no operation has ended. */
  readonly latency?: Latency | undefined
}

export interface Interruption {
  /** Such as `kill b, the leader`. */
  readonly fault: string
  readonly atMillis: number
  readonly untilMillis: number | undefined
  /** The longest gap that began during or after this fault: operations were open or failing, and none succeeded. */
  readonly interruptedMillis: number
  /**
   * The operations that failed or were late after this fault and before the next. Late is more than 50 ms, and more than
   * twice the 99th percentile before the first fault.
   */
  readonly degradedOperations: number
  /** For how long such operations were open, even if others succeeded. Pauses of less than a second count too. */
  readonly degradedMillis: number
  /** Whether the service went down with this fault or before it, and was still down at the end. */
  readonly isUnrecovered: boolean
}

/** The figures of one variant under one load. */
export interface Case {
  readonly variant: string
  readonly load: Load
  readonly rounds: number
  /** The operations with a right result. */
  readonly completed: number
  readonly failed: number
  readonly timedOut: number
  /** The most frequent errors, each with its cause. */
  readonly errors: ReadonlyArray<{ readonly message: string; readonly count: number }>
  /** Right results per second, over the rounds. */
  readonly rate: Spread
  /** Absent if no operation has completed. */
  readonly latency?: Latency | undefined
  /** On simulated nodes: the work for each completed operation, with the background work of that time. */
  readonly perOperation?: { readonly messages: number; readonly bytes: number; readonly syncs: number } | undefined
  /** On simulated nodes: the background work, such as heartbeats, in a second without operations. */
  readonly idlePerSecond?: { readonly messages: number; readonly syncs: number } | undefined
  /** On processes: the processor time of all nodes for each completed operation, and the peak memory of the largest. */
  readonly resources?: { readonly cpuMillisPerOperation: number; readonly peakBytes: number } | undefined
  /** Why the generator, and not the system, may have been the limit. */
  readonly generatorLimit?: string | undefined
  /** The rate divided by that of the first variant, round by round. */
  readonly ratio?: Spread | undefined
  /** Of the last round. */
  readonly samples: ReadonlyArray<Sample>
  readonly interruptions: ReadonlyArray<Interruption>
}

export interface Report {
  readonly name: string
  readonly place: Place
  /** On simulated nodes. */
  readonly seed?: number | undefined
  readonly delayMillis?: number | undefined
  readonly cases: ReadonlyArray<Case>
}
