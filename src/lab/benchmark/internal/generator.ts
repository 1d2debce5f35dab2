/**
 * The load generator of all places. It uses only `performance.now` and timers, which the simulator makes virtual, and
 * callbacks, so that it costs little beside the system that it measures.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Load, Variant } from "./definition.js"
import { WrongResult } from "./errors.js"
import type { Timeline, Totals } from "./figures.js"
import type { Outcome, Target } from "./Target.js"

export const maxInFlight = 10_000
/** The pause of a caller after an error, so that an operation that fails at once does not spin. */
const pauseMillis = 10
/** An arrival that begins later than this is late. */
const toleranceMillis = 20
/** The longest time for which callers may keep the event loop from its timers. */
const sliceMillis = 10
/** The number of operations in a row that a caller may run in one instant of virtual time. */
const maxInstant = 8

/** A started system, with the number of its next operation. */
export interface System {
  readonly variant: Variant
  readonly target: Target
  next: number
  /** The 99th percentile of the latencies in its last warm-up. */
  warmMillis?: number | undefined
}

/** How an operation has ended. It is `Done` only if its result is right. */
export type End = Outcome | WrongResult | { readonly _tag: "TimedOut"; readonly message: string }

/** Begins the next operation with its timeout, and returns a function that interrupts it. */
export const attempt = (
  system: System,
  onEnd: (end: End) => void,
  repeatMillis = 0
): () => void => {
  const { target, variant } = system
  const n = system.next++
  let isOpen = true
  const cancel = target.begin(n, (outcome) => {
    if (!isOpen) return
    isOpen = false
    clearTimeout(timer)
    onEnd(outcome._tag === "Done" ? wrongResult(variant, outcome.local?.n ?? n, outcome.result) ?? outcome : outcome)
  }, repeatMillis)
  const interrupt = () => {
    if (!isOpen) return
    isOpen = false
    clearTimeout(timer)
    cancel()
  }
  const timer = setTimeout(() => {
    interrupt()
    onEnd({ _tag: "TimedOut", message: `timed out after ${variant.timeoutMillis} ms` })
  }, variant.timeoutMillis)
  return interrupt
}

const wrongResult = (
  { check, name: variant }: Variant,
  operation: number,
  result: unknown
): WrongResult | undefined => {
  try {
    const verdict: unknown = check(result, operation)
    if (typeof verdict !== "boolean") throw new TypeError("it must return true or false, and no Effect or promise")
    return verdict ? undefined : new WrongResult({ variant, operation, result })
  } catch (cause) {
    return new WrongResult({ variant, operation, result, cause })
  }
}

export interface Round {
  readonly load: Load
  /** By `performance.now`. */
  readonly startedAt: number
  readonly durationMillis: number
  readonly totals: Totals
  readonly timeline: Timeline
}

/** Applies a load, and then waits for the open operations. Returns why the generator may have been the limit. */
export const generate = (system: System, round: Round): Effect.Effect<string | undefined, WrongResult> =>
  Microtask.callback((resume) => {
    const generator = new Generator(system, round, resume)
    generator.start()
    return Effect.sync(() => generator.stop())
  })

class Generator {
  /** Interrupts each operation in flight. */
  private readonly open = new Set<() => void>()
  private readonly timers = new Set<NodeJS.Timeout>()
  private readonly isVirtual: boolean
  private readonly loopAtStart = performance.eventLoopUtilization()
  private isSending = true
  private limit: string | undefined
  private arrivals = 0
  private late = 0
  private yieldedAt = 0

  constructor(
    private readonly system: System,
    private readonly round: Round,
    private readonly resume: (result: Effect.Effect<string | undefined, WrongResult>) => void
  ) {
    this.isVirtual = round.totals.time === "virtual"
  }

  private get now(): number {
    return performance.now() - this.round.startedAt
  }

  start(): void {
    const { durationMillis, load } = this.round
    if ("rate" in load) return this.arrive(load.rate)
    for (let i = 0; i < load.inFlight; i++) this.call(0)
    this.after(durationMillis, () => this.endLoad())
  }

  stop(): void {
    this.isSending = false
    for (const timer of this.timers) clearTimeout(timer)
    for (const interrupt of this.open) interrupt()
  }

  /** Begins all arrivals that are due, however many operations are open. */
  private arrive(rate: number): void {
    const { durationMillis, timeline, totals } = this.round
    const now = this.now
    for (;; this.arrivals++) {
      const exact = this.arrivals * 1_000 / rate
      const planned = this.isVirtual ? Math.floor(exact) : exact
      if (planned >= durationMillis) return this.after(durationMillis - now, () => this.endLoad())
      if (planned > now) return this.after(planned - now, () => this.arrive(rate))

      if (now - planned > toleranceMillis) this.late++
      if (this.open.size < maxInFlight) this.begin(planned, () => {})
      else {
        this.limit = `it allows only ${maxInFlight} operations in flight`
        totals.addError("failed", `not begun, because ${maxInFlight} operations were in flight`)
        timeline.addError(timeline.begin(now), now, 0)
      }
    }
  }

  /** One caller, which begins an operation when its last has ended. `instant` counts those that took no time. */
  private call(instant: number): void {
    if (this.isSending && this.now < this.round.durationMillis) this.callNow(instant)
  }

  private callNow(instant: number): void {
    const since = this.now
    this.begin(since, (end) => {
      // the node has begun that operation, so it counts even after the round
      if (end._tag === "Done" && end.local?.hasRepeated === true) return this.callNow(0)
      if (!this.isSending) return
      const now = this.now
      if (end._tag !== "Done") return this.after(pauseMillis, () => this.call(0))
      if (this.isVirtual) {
        if (now > since) return this.call(0)
        if (instant < maxInstant) return this.call(instant + 1)
        this.limit = "operations take no virtual time, so each caller waits 1 ms between them"
        return this.after(1, () => this.call(instant))
      }
      if (now - this.yieldedAt < sliceMillis) return this.call(0)
      setImmediate(() => {
        this.yieldedAt = this.now
        this.call(0)
      })
    })
  }

  private begin(since: number, next: (end: End) => void): void {
    const { durationMillis, load, timeline, totals } = this.round
    const operation = timeline.begin(since)
    const interrupt = attempt(this.system, (end) => {
      const now = this.now
      this.open.delete(interrupt)
      if (end._tag === "WrongResult") {
        this.stop()
        return this.resume(Effect.fail(end))
      }
      if (end._tag === "Done") {
        const latency = end.local?.millis ?? now - since
        totals.latencies.add(latency)
        timeline.addResult(operation, now, latency)
      } else {
        if (end._tag === "Failed") totals.addError("failed", end.message, end.fields)
        else totals.addError("timedOut", end.message)
        timeline.addError(operation, now, now - since)
      }
      next(end)
      if (!this.isSending) this.endIfIdle()
    }, "inFlight" in load ? Math.max(0, durationMillis - since) : 0)
    this.open.add(interrupt)
  }

  private endLoad(): void {
    this.isSending = false
    const { utilization } = performance.eventLoopUtilization(this.loopAtStart)
    if (!this.isVirtual && utilization > 0.9) {
      this.limit ??= `its event loop was busy ${Math.round(100 * utilization)}% of the time`
    }
    if (this.late > this.arrivals / 100) {
      this.limit ??= `it began ${this.late} of ${this.arrivals} operations more than ${toleranceMillis} ms late`
    }
    this.endIfIdle()
  }

  private endIfIdle(): void {
    if (this.open.size > 0) return
    this.stop()
    this.resume(Effect.succeed(this.limit))
  }

  private after(millis: number, run: () => void): void {
    const timer = setTimeout(() => {
      this.timers.delete(timer)
      run()
    }, Math.max(1, Math.ceil(millis)))
    this.timers.add(timer)
  }
}
