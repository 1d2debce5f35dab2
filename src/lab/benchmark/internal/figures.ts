/** What the generator records. The memory of each class is independent of the number of operations. */
import { createHistogram } from "node:perf_hooks"
import type { Case, Interruption, Latency, Sample } from "./report.js"

/** Virtual time has whole milliseconds, and code takes none of it. */
export type Time = "real" | "virtual"

/** A histogram of latencies, exact to three digits. */
export class Latencies {
  private readonly histogram = createHistogram()
  private readonly unitsPerMilli: number

  constructor(time: Time) {
    this.unitsPerMilli = time === "virtual" ? 1 : 1_000
  }

  get count(): number {
    return this.histogram.count
  }

  add(millis: number): void {
    this.histogram.record(1 + Math.round(millis * this.unitsPerMilli)) // it does not take 0
  }

  reset(): void {
    this.histogram.reset()
  }

  summary(): Latency | undefined {
    if (this.count === 0) return undefined
    const at = (percent: number) => (this.histogram.percentile(percent) - 1) / this.unitsPerMilli
    return { p50: at(50), p90: at(90), p99: at(99), max: at(100) }
  }
}

const maxMessages = 20

/** The outcomes of all rounds of one variant under one load. */
export class Totals {
  readonly latencies: Latencies
  failed = 0
  timedOut = 0
  private readonly messages = new Map<string, number>()

  constructor(readonly time: Time) {
    this.latencies = new Latencies(time)
  }

  addError(kind: "failed" | "timedOut", message: string): void {
    this[kind]++
    const text = message.slice(0, 500)
    const key = this.messages.has(text) || this.messages.size < maxMessages ? text : "other errors"
    this.messages.set(key, (this.messages.get(key) ?? 0) + 1)
  }

  get errors(): Case["errors"] {
    return Array.from(this.messages, ([message, count]) => ({ message, count })).toSorted((a, b) => b.count - a.count)
  }
}

const maxSamples = 100
const leastSampleMillis = 50

/** The course of one round. Times count from its start, and what happens after its end is left out. */
export class Timeline {
  /** The number of right results. */
  completed = 0
  private readonly samples: Array<Sample> = []
  private readonly sampleCount: number
  private readonly sampleMillis: number
  private readonly latencies: Latencies
  private errors = 0
  private lastResultAt = 0
  /** For each fault, the longest gap between right results so far, and the start of that gap. */
  private readonly faults: Array<{ text: string; at: number; until?: number; longest: number; since: number }> = []

  constructor(private readonly durationMillis: number, time: Time) {
    this.sampleCount = Math.min(maxSamples, Math.ceil(durationMillis / leastSampleMillis))
    this.sampleMillis = durationMillis / this.sampleCount
    this.latencies = new Latencies(time)
  }

  addResult(at: number, latencyMillis: number): void {
    if (at > this.durationMillis) return
    this.closeSamples(at)
    this.latencies.add(latencyMillis)
    this.completed++
    this.measureGap(at)
    this.lastResultAt = at
  }

  addError(at: number): void {
    this.closeSamples(at)
    this.errors++
  }

  /** Returns a function that takes the time at which the fault has ended. */
  addFault(at: number, text: string): (until: number) => void {
    this.measureGap(at)
    const fault: Timeline["faults"][number] = { text, at, longest: 0, since: this.lastResultAt }
    this.faults.push(fault)
    return (until) => {
      if (until < this.durationMillis) fault.until = until
    }
  }

  finish(): Pick<Case, "interruptions" | "samples"> {
    this.closeSamples(Infinity)
    this.measureGap(this.durationMillis)
    const interruptions = this.faults.map((fault): Interruption => ({
      fault: fault.text,
      atMillis: fault.at,
      untilMillis: fault.until,
      interruptedMillis: fault.longest,
      isUnrecovered: fault.since === this.lastResultAt
    }))
    return { samples: this.samples, interruptions }
  }

  private measureGap(at: number): void {
    const fault = this.faults.at(-1)
    if (fault === undefined || at - this.lastResultAt <= fault.longest) return
    fault.longest = at - this.lastResultAt
    fault.since = this.lastResultAt
  }

  private closeSamples(at: number): void {
    const { latencies, sampleMillis, samples } = this
    while (samples.length < this.sampleCount && at > (samples.length + 1) * sampleMillis) {
      samples.push({
        atMillis: samples.length * sampleMillis,
        rate: latencies.count * 1_000 / sampleMillis,
        errors: this.errors,
        latency: latencies.summary()
      })
      latencies.reset()
      this.errors = 0
    }
  }
}
