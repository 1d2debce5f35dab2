/** What the generator records. The memory of each class is independent of the number of operations. */
import { createHistogram } from "node:perf_hooks"
import type { Load } from "./definition.js"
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
  /** The errors by their message. Each shows the fields of the first one. */
  private readonly messages = new Map<string, { readonly message: string; count: number }>()

  constructor(readonly time: Time) {
    this.latencies = new Latencies(time)
  }

  addError(kind: "failed" | "timedOut", message: string, fields?: string): void {
    this[kind]++
    const text = message.slice(0, 500)
    const key = this.messages.has(text) || this.messages.size < maxMessages ? text : "other errors"
    const shown = key === text && fields !== undefined ? `${text}, first with ${fields.slice(0, 500)}` : key
    const entry = this.messages.get(key) ?? { message: shown, count: 0 }
    entry.count++
    this.messages.set(key, entry)
  }

  get errors(): Case["errors"] {
    return [...this.messages.values()].toSorted((a, b) => b.count - a.count)
  }
}

const maxSamples = 100
const leastSampleMillis = 50

/** A result is overdue after twice the expected latency, and at least after this time. */
const leastOverdueMillis = 50

const overdueAfter = (expectedMillis: number): number => Math.max(leastOverdueMillis, 2 * expectedMillis)

/** A shorter pause does not end a stretch, because operations that fail at once fill no time. */
const leastPauseMillis = 1_000

/** The operations that a fault has made late or fail, and the stretches of time in which they were open. */
class Degradation {
  operations = 0
  private readonly stretches: Array<{ readonly from: number; readonly until: number }> = []

  get millis(): number {
    return this.stretches.reduce((sum, { from, until }) => sum + until - from, 0)
  }

  /** Operations come in the order of their ends. */
  add(since: number, until: number): void {
    const { stretches } = this
    let from = since
    while (from - (stretches.at(-1)?.until ?? -Infinity) < leastPauseMillis) {
      from = Math.min(from, stretches.pop()!.from)
    }
    stretches.push({ from, until })
    this.operations++
  }
}

interface Fault {
  text: string
  readonly at: number
  until?: number
  /** The longest gap. */
  longest: number
  readonly degradation: Degradation
}

/** The course of one round. Times count from its start. Operations have numbers, in the order in which they began. */
export class Timeline {
  private readonly samples: Array<Sample> = []
  private readonly sampleCount: number
  private readonly sampleMillis: number
  private readonly latencies: Latencies
  private errors = 0
  private results = 0
  private resultsInTime = 0
  private firstEndAt: number | undefined
  private lastEndAt = 0
  private lastLatency = 0
  private begun = 0
  private open = 0
  /** The highest numbers of an operation with a right result, and of one with an error. */
  private lastRight = -1
  private lastFailed = -1
  /** The start of the present gap: a time without a right result, in which operations are open or failing. */
  private gapSince: number | undefined
  private readonly faults: Array<Fault> = []
  private readonly beforeFaults: Latencies
  /** A longer operation is late. The first fault sets it. */
  private lateMillis = Infinity

  /** `warmMillis` is the expected latency if a fault comes before the first result. */
  constructor(private readonly durationMillis: number, time: Time, private readonly warmMillis = 0) {
    this.sampleCount = Math.min(maxSamples, Math.ceil(durationMillis / leastSampleMillis))
    this.sampleMillis = durationMillis / this.sampleCount
    this.latencies = new Latencies(time)
    this.beforeFaults = new Latencies(time)
  }

  /** Returns the number of the operation. */
  begin(at: number): number {
    this.open++
    this.gapSince ??= at
    return this.begun++
  }

  addResult(operation: number, at: number, latencyMillis: number): void {
    this.end(at)
    this.results++
    if (at <= this.durationMillis) {
      this.resultsInTime++
      this.latencies.add(latencyMillis)
    }
    if (this.faults.length === 0) this.beforeFaults.add(latencyMillis)
    if (latencyMillis > this.lateMillis) this.degrade(at - latencyMillis, at)
    this.measureGap(at)
    this.gapSince = this.open > 0 ? at : undefined
    this.lastLatency = latencyMillis
    this.lastRight = Math.max(this.lastRight, operation)
  }

  addError(operation: number, at: number, latencyMillis: number): void {
    this.end(at)
    this.degrade(at - latencyMillis, at)
    this.errors++
    this.lastFailed = Math.max(this.lastFailed, operation)
  }

  /**
   * Returns the right results per second, as the higher of two figures. Those within the duration miss the work on
   * operations that are open at its end. All results, over the time that they took, miss that the load ebbs then.
   */
  rate(load: Load): number {
    const { durationMillis, firstEndAt = 0, lastEndAt } = this
    const millis = "rate" in load ? lastEndAt - firstEndAt + 1_000 / load.rate : lastEndAt
    const ofAll = this.results * 1_000 / Math.max(durationMillis, millis)
    const rate = Math.max(ofAll, this.resultsInTime * 1_000 / durationMillis)
    return "rate" in load ? Math.min(rate, load.rate) : rate
  }

  /** The caller fills in the text of the fault, and its end. */
  addFault(at: number): Pick<Fault, "text" | "until"> {
    this.lateMillis = overdueAfter(this.beforeFaults.summary()?.p99 ?? this.warmMillis)
    const fault: Fault = { text: "", at, longest: 0, degradation: new Degradation() }
    this.faults.push(fault)
    return fault
  }

  finish(): Pick<Case, "interruptions" | "samples"> {
    this.closeSamples(Infinity)
    const isDown = this.lastFailed > this.lastRight
    if (isDown) this.measureGap(this.durationMillis)
    const downFrom = this.culpritsOfGap()[0]?.at ?? 0
    const interruptions = this.faults.map((fault): Interruption => ({
      fault: fault.text,
      atMillis: fault.at,
      untilMillis: fault.until,
      interruptedMillis: fault.longest,
      degradedOperations: fault.degradation.operations,
      degradedMillis: fault.degradation.millis,
      isUnrecovered: isDown && fault.at >= downFrom
    }))
    return { samples: this.samples, interruptions }
  }

  private end(at: number): void {
    this.closeSamples(at)
    this.open--
    this.firstEndAt ??= at
    this.lastEndAt = at
  }

  private degrade(since: number, until: number): void {
    for (const { at, degradation } of this.culprits(since, this.lateMillis)) degradation.add(Math.max(since, at), until)
  }

  private measureGap(until: number): void {
    const millis = until - (this.gapSince ?? until)
    for (const fault of this.culpritsOfGap()) fault.longest = Math.max(fault.longest, millis)
  }

  private culpritsOfGap(): ReadonlyArray<Fault> {
    return this.culprits(this.gapSince ?? this.lastEndAt, overdueAfter(this.lastLatency))
  }

  /**
   * Returns the faults to which a wait belongs: those in it that came before a result was overdue, or else the last one
   * before it, or else the first one in it.
   */
  private culprits(since: number, overdueMillis: number): ReadonlyArray<Fault> {
    const { faults } = this
    const early = faults.filter(({ at }) => at >= since && at <= since + overdueMillis)
    if (early.length > 0) return early
    const one = faults.findLast(({ at }) => at < since) ?? faults[0]
    return faults.filter(({ at }) => at === one?.at)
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
