/**
 * What the durations of timers say about the times of a run's steps. A timer fires no sooner than it was set for, and no later
 * than a slow clock would let it. Messages and writes take any time.
 *
 * Source: difference bound matrices (Dill, 1989).
 */
import { encode } from "../../../core/Canonical.js"
import type { Millis, Vocabulary } from "../../../core/Protocol.js"
import type { System, SystemModel } from "../SystemModel.js"
import * as Armed from "./Armed.js"
import * as Enabled from "./Enabled.js"
import * as Steps from "./Steps.js"

/** A timer that is set, at the node with this position. */
export interface Pending<P extends Vocabulary> extends Steps.Delay<P> {
  readonly slot: number
}

/** A timer would fire although another one must have fired before. */
export class Overtaking<P extends Vocabulary> {
  constructor(readonly early: Pending<P>, readonly overdue: Pending<P>) {}
}

/** Returns the timers that each node sets at its start. */
export const firstTimers = <P extends Vocabulary, H>(model: SystemModel<P, H>): ReadonlyArray<Pending<P>> =>
  model.nodes.flatMap((id, slot) => {
    const stepping = Steps.steppingOf(model, id)
    const set = Steps.starts(stepping, Steps.unborn(stepping)).flatMap(({ delays = [] }) => delays)
    return set.map((delay) => ({ ...delay, slot }))
  })

const isSame = <P extends Vocabulary>(a: Pick<Pending<P>, "slot" | "timer">, b: Pending<P>): boolean =>
  a.slot === b.slot && encode(a.timer) === encode(b.timer)

export class Timing<P extends Vocabulary, H> {
  /** Moment 0 is the last step, and timer `i` was set at moment `i + 1`. `gaps[a][b]` is the most by which `a` can follow `b`. */
  private constructor(
    private readonly model: SystemModel<P, H>,
    private readonly timers: ReadonlyArray<Pending<P>>,
    private readonly gaps: ReadonlyArray<ReadonlyArray<Millis>>
  ) {}

  static start<P extends Vocabulary, H>(model: SystemModel<P, H>, system: System<P, H>): Timing<P, H> {
    return new Timing(model, [], [[0]]).with(firstTimers(model), system)
  }

  /** Returns the reason why this timer cannot be the next step, if there is one. */
  obstacleTo(system: System<P, H>, firing: Pick<Pending<P>, "slot" | "timer">): Overtaking<P> | undefined {
    const next = this.until(system, firing)
    return next instanceof Overtaking ? next : undefined
  }

  /** Returns the timing after a step without an obstacle. */
  after(before: System<P, H>, { event, step }: Enabled.Transition<P, H>, after: System<P, H>): Timing<P, H> {
    const next = this.until(before, event._tag === "Fire" ? { slot: step!.slot, timer: event.timer } : undefined)
    if (next instanceof Overtaking) throw new RangeError("a timer has overtaken another one")
    return next.with(step?.made.delays?.map((delay) => ({ ...delay, slot: step.slot })) ?? [], after)
  }

  /** Returns the timing at the next step. A timer that only sets itself again fires meanwhile, without a step. */
  private until(system: System<P, H>, firing: Pick<Pending<P>, "slot" | "timer"> | undefined) {
    const fired = firing && this.timers.find((one) => isSame(firing, one))
    const idle: Array<Pending<P>> = []
    for (;;) {
      const next = this.advance(fired, idle)
      if (next instanceof Timing) return next.with(idle.map((one) => ({ ...one, min: 0 })), system)
      const { slot, timer } = next.overdue
      const at = system.nodes[slot]!.timers.findIndex((other) => encode(other) === encode(timer))
      if (Enabled.ofTimer(this.model, system, slot, at).length > 0) return next
      idle.push(next.overdue)
    }
  }

  /** Lets time pass up to the next step. */
  private advance(fired: Pending<P> | undefined, idle: ReadonlyArray<Pending<P>>): Timing<P, H> | Overtaking<P> {
    const { gaps, model, timers } = this
    const latest = timers.map((one) => idle.includes(one) ? Infinity : one.max * (1 + (model.clockDrift ?? 0)))
    const limitsAfter = (moment: number) => latest.map((millis, i) => millis + gaps[i + 1]![moment]!)
    const ahead = gaps.map((_, moment) => Math.min(...limitsAfter(moment)))
    const own = fired === undefined ? 0 : timers.indexOf(fired) + 1
    if (fired !== undefined && ahead[own]! < fired.min) {
      return new Overtaking(fired, timers[limitsAfter(own).indexOf(ahead[own]!)]!)
    }
    const behind = gaps.map((row) => Math.min(row[0]!, row[own]! - (fired?.min ?? 0)))
    const gapOf = (a: number, b: number): Millis =>
      a === b ? 0 : a === 0 ? ahead[b]! : b === 0 ? behind[a]! : Math.min(gaps[a]![b]!, behind[a]! + ahead[b]!)
    return new Timing(model, timers, gaps.map((row, a) => row.map((_, b) => gapOf(a, b))))
  }

  /** Adds timers that the last step has set, and removes those that the system no longer has. */
  private with(set: ReadonlyArray<Pending<P>>, { nodes }: System<P, H>): Timing<P, H> {
    const all = [...this.timers, ...set]
    const kept = all.filter((one, i) =>
      Armed.has(nodes[one.slot]!.timers, one.timer) && all.findLastIndex((other) => isSame(one, other)) === i
    )
    const moments = [0, ...kept.map((one) => this.timers.indexOf(one) + 1)]
    return new Timing(this.model, kept, moments.map((a) => moments.map((b) => this.gaps[a]![b]!)))
  }
}
