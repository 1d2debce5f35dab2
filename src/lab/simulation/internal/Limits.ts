/**
 * Keeps a run within the assumptions of its model. The simulator asks before each fault, and leaves out one that a kept
 * assumption forbids. A run that keeps none has no limits.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as TimerBudget from "../../model/internal/TimerBudget.js"
import { isDelayed } from "../../model/SystemModel.js"
import type { FaultPlan } from "../Faults.js"
import type { Assumption, Declared } from "../Scenario.js"
import type { Grudge } from "./Grudge.js"
import * as Grudges from "./Grudge.js"

type Budgeted = "crashes" | "restarts" | "drops" | "duplicates" | "partitions" | "heals"

/** The microseconds of a synchronous round. */
const round = 10_000

/** The microsecond of a round at which each kind of event happens. */
const phases = { messages: 0, timers: 2_000, endOfBatch: 3_000, between: 5_000 } as const

/** The faults that change the durations of timers. */
export const steadyClocks: Partial<FaultPlan> = {
  pause: 0,
  slowNode: 0,
  stall: 0,
  skew: 0,
  clockJump: 0,
  burstClockJump: 0,
  lateTimer: 0,
  anyOrder: 0
}

/** The faults that delay something, which synchronous time does not allow. */
const noDelays: Partial<FaultPlan> = {
  ...steadyClocks,
  slowLink: 0,
  partition: 0,
  cutLink: 0,
  slowDisk: 0,
  burstHoldLink: 0,
  burstHoldCompeting: 0,
  burstHoldNode: 0,
  burstHoldBroadcast: 0,
  burstHoldAnswers: 0
}

/** @internal */
export class Limits {
  /** The plan without the kinds of faults that are forbidden. */
  readonly plan: FaultPlan
  /** Whether a write is durable within its step. */
  readonly isAtomic: boolean
  /** Whether a client waits until its node answers or crashes. */
  readonly isPatient: boolean
  readonly isInRounds: boolean
  /** Whether the messages from and to a node outlast its crash. */
  readonly keepsInFlight: boolean
  /** The longest usual delay of a message, in microseconds. */
  readonly longestDelay: number
  /** Whether the budget has stopped a timer. The run then says nothing about liveness. */
  hasStoppedTimer = false
  private readonly left: Record<Budgeted, number>
  private readonly timers: TimerBudget.TimerCount
  private firedTimers: TimerBudget.TimerCount = 0
  /** The partitions of the model that lose messages. */
  private readonly cuts: Declared["partitions"]["cuts"]

  constructor(declared: Declared | undefined, keeps: ReadonlyArray<Assumption>, plan: FaultPlan) {
    const kept = (assumption: Assumption): Declared | undefined => keeps.includes(assumption) ? declared : undefined
    const time = kept("time")?.time
    const reliable = kept("drops")
    const once = kept("duplicates")

    this.isAtomic = keeps.includes("durability") && declared !== undefined && !isDelayed(declared)
    this.isPatient = kept("patience") !== undefined
    this.isInRounds = time?.kind === "synchronous"
    this.keepsInFlight = kept("inFlightAtCrash")?.inFlightAtCrash === "kept" && !this.isInRounds
    this.longestDelay = time?.kind === "partiallySynchronous" ? Math.ceil(time.delta * time.tick * 1000) : Infinity
    this.timers = kept("timers")?.faults.timers ?? Infinity
    this.cuts = reliable === undefined || reliable.partitions.blocked === "delay" ? [] : reliable.partitions.cuts
    this.left = {
      crashes: kept("crashes")?.faults.crashes ?? Infinity,
      restarts: kept("restarts")?.faults.restarts ?? Infinity,
      drops: reliable === undefined || (reliable.network.lossy && reliable.faults.drops === 0)
        ? Infinity
        : reliable.faults.drops,
      duplicates: once === undefined || once.network.kind === "set" ? Infinity : once.faults.duplicates,
      partitions: reliable?.faults.partitions ?? 0,
      heals: reliable?.faults.heals ?? 0
    }
    this.plan = {
      ...plan,
      ...(kept("order")?.network.kind === "ordered" && { reorder: 0 }),
      ...(time?.kind === "partiallySynchronous" && { skew: 0 }),
      ...(declared?.clockDrift !== undefined && steadyClocks),
      ...(this.keepsInFlight && { lostInCrash: 0 }),
      ...(this.isInRounds && noDelays)
    }
  }

  allows(fault: Budgeted): boolean {
    return this.left[fault] > 0
  }

  /** Returns whether the budget allows one more fault, and counts it. */
  spends(fault: Budgeted): boolean {
    return this.left[fault]-- > 0
  }

  /** Returns whether the budget lets a timer fire, and counts it. */
  fires(timer: unknown): boolean {
    if (this.timers === Infinity) return true
    const position = TimerBudget.positionOf(this.timers, timer)
    const fired = position < 0 ? this.firedTimers : TimerBudget.spend(this.timers, this.firedTimers, position)
    if (fired === undefined) this.hasStoppedTimer = true
    else this.firedTimers = fired
    return fired !== undefined
  }

  /** Returns a partition of the model in which messages may be lost, if one is left: the drawn one if possible. */
  partitionLike(drawn: Grudge, ids: ReadonlyArray<NodeId>): Grudge | undefined {
    if (this.cuts.length === 0 || !this.spends("partitions")) return undefined
    const grudges = this.cuts.map((cut) => Grudges.ofCut(cut, ids))
    const distances = grudges.map((grudge) => grudge.filter((isCut, link) => isCut !== drawn[link]).length)
    return grudges[distances.indexOf(Math.min(...distances))]
  }

  /** Returns a delay in microseconds. In rounds, messages and timers take one round, and the rest waits for its phase. */
  delay(now: number, micros: number, phase: keyof typeof phases): number {
    if (!this.isInRounds) return micros
    const isNextRound = phase === "messages" || phase === "timers"
    const earliest = isNextRound ? now - now % round + round : now + micros
    return Math.ceil((earliest - phases[phase]) / round) * round + phases[phase] - now
  }
}
