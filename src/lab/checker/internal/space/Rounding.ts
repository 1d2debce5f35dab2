/**
 * The durations that partial synchrony has widened to whole ticks. Widening only adds runs, so `holds` stays true. But
 * a trace may rely on it, and then be impossible with the real durations.
 */
import { encode } from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Millis, Vocabulary } from "../../../../core/Protocol.js"
import { nameOf } from "../../../model/Event.js"
import type { System } from "../../../model/SystemModel.js"
import type { TimeModel } from "../../../model/TimeModel.js"
import type { Step } from "../search/Report.js"

/** A timer whose range does not begin and end at ticks. */
interface Widened {
  readonly node: NodeId
  readonly timer: unknown
  readonly min: Millis
  readonly max: Millis
}

/** The precision of a suggested tick is a microsecond. */
const perMilli = 1_000

const greatestCommonDivisor = (a: number, b: number): number => b === 0 ? a : greatestCommonDivisor(b, a % b)

export class Rounding {
  private readonly widened = new Map<string, Widened>()
  /** The longest tick, in microseconds, that divides all durations so far. */
  private exactTick: number

  constructor(
    private readonly nodes: ReadonlyArray<NodeId>,
    private readonly time: Extract<TimeModel, { readonly kind: "partiallySynchronous" }>
  ) {
    this.exactTick = Math.round((time.deltaMillis ?? time.delta * time.tick) * perMilli)
  }

  /** Notes that a node has set a timer. */
  note(node: NodeId, timer: unknown, min: Millis, max: Millis): void {
    if (max <= 0 || !Number.isFinite(max)) return
    for (const millis of [min, max]) {
      this.exactTick = greatestCommonDivisor(this.exactTick, Math.round(millis * perMilli))
    }
    if (this.isRounded(min) || this.isRounded(max)) {
      this.widened.set(encode([node, timer, min, max]), { node, timer, min, max })
    }
  }

  /** Returns which rounded duration a trace relies on, and the remedy. */
  caveat<P extends Vocabulary, H>(trace: ReadonlyArray<Step<System<P, H>>>): string | undefined {
    const { delta, deltaMillis, tick } = this.time
    const remedy = `set \`tick: ${this.exactTick / perMilli}\` to check without rounding`
    for (const widened of this.widened.values()) {
      if (!this.isOutOfRange(widened, trace)) continue
      const { max, min, node, timer } = widened
      const set = min === max ? `${min}` : `${min} to ${max}`
      const rounded = `${Math.floor(min / tick) * tick} to ${Math.ceil(max / tick) * tick}`
      return `in this run the timer ${nameOf(timer)} of ${node} is rounded from ${set} ms to ${rounded} ms: ${remedy}`
    }
    const isLate = trace.some(({ state }) => state.isStable && state.network.some(({ left }) => left === 0))
    if (deltaMillis === undefined || !isLate) return undefined
    return `in this run \`delta\` is rounded from ${deltaMillis} ms to ${delta * tick} ms: ${remedy}`
  }

  private isRounded(millis: Millis): boolean {
    return !Number.isInteger(millis / this.time.tick)
  }

  /** Whether the timer fires too early after GST, or is still set when it should have fired. */
  private isOutOfRange<P extends Vocabulary, H>(
    { max, min, node, timer }: Widened,
    trace: ReadonlyArray<Step<System<P, H>>>
  ): boolean {
    const { tick } = this.time
    const slot = this.nodes.indexOf(node)
    const key = encode(timer)
    /** The ticks that are left when the timer may first fire. */
    const slack = Math.ceil(max / tick) - Math.floor(min / tick)
    // a timer from before GST may fire at any moment
    let isFromBefore = true
    let before: number | undefined
    for (const { event, state: { isStable, nodes } } of trace) {
      const { deadlines, timers } = nodes[slot]!
      const [earliest, latest] = deadlines?.[timers.findIndex((other) => encode(other) === key)] ?? []
      const hasFired = event === `timer ${key} of ${node}` || event?.startsWith(`timer ${key} of ${node} (`) === true
      if (hasFired && !isFromBefore && before === slack && this.isRounded(min)) return true
      if (isStable && latest === 0 && this.isRounded(max)) return true
      const isSetAgain = hasFired || latest === undefined || earliest! > 0 || latest > (before ?? latest)
      if (isStable && isSetAgain) isFromBefore = false
      before = latest
    }
    return false
  }
}
