/**
 * A simulated process: the owner of fibers, timers and callbacks. While it is paused they wait, and after its end they
 * never run. Code without a process belongs to the test.
 */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { Ring } from "../../../actor/internal/Ring.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { makeSetting } from "../../../fibers/settings.js"
import type { Cancellable, Timer, Timers } from "./Timers.js"

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** The process of a fiber. Children inherit it, and a fiber that joins another one keeps its own. */
export const currentProcess = makeSetting<Process | undefined>("currentProcess", undefined)

/** The clock of a machine. It outlives its processes. */
export class MachineClock {
  rate = 1
  /** The virtual time up to which its process has computed. The clock shows that time until the others reach it. */
  busyUntil = 0
  private offset = 0
  /** The virtual time of the last change, and the reading of `elapsed` at that time. */
  private since = 0
  private base = 0

  constructor(private readonly timers: Timers) {}

  /** How far its process is ahead of the virtual time, in milliseconds. */
  get lead(): number {
    return Math.max(0, this.busyUntil - this.timers.now)
  }

  private get run(): number {
    return Math.floor((this.timers.now + this.lead - this.since) * this.rate)
  }

  /** Milliseconds on a clock that is never set. */
  get elapsed(): number {
    return this.base + this.run
  }

  get timeOfDay(): number {
    return this.since + this.offset + this.run
  }

  set(offset: number, rate: number): void {
    this.base = this.elapsed - Math.floor(this.lead * rate)
    this.since = this.timers.now
    this.offset = Math.round(offset)
    this.rate = rate
  }
}

/** The parts of a simulation that a process uses. */
export interface Host {
  readonly timers: Timers
  /** Runs a function as code of a process, or of the test. */
  readonly within: (process: Process | undefined, run: () => void) => void
}

/** A timer on the clock of a process. */
class ProcessTimer implements Cancellable {
  private timer: Timer | undefined

  constructor(
    private readonly process: Process,
    readonly at: number,
    private run: (() => void) | undefined,
    public origin: unknown
  ) {}

  arm(): void {
    const { clock, host } = this.process
    this.timer?.cancel()
    this.timer = host.timers.after(clock.lead + (this.at - clock.elapsed) / clock.rate, this.onTime)
  }

  cancel(): boolean {
    this.timer?.cancel()
    this.timer = this.run = this.origin = undefined // old tables of the set keep this object until a full collection
    return this.process.timers.delete(this)
  }

  private readonly onTime = (): void => {
    if (this.process.clock.elapsed < this.at) this.arm()
    else this.process.enter(() => this.fire())
  }

  private fire(): void {
    const { run } = this
    if (this.cancel()) run?.()
  }
}

/** Fibers that have ended are removed from a process only when it has more than this number. */
const tolerated = 16

export class Process {
  state: "running" | "paused" | "ended" = "running"
  readonly timers = new Set<ProcessTimer>()
  /** Receives the defects of its code. `source` says what has happened. */
  onDefect: (cause: Cause.Cause<unknown>, source: string, fiber?: AnyFiber) => void = () => {}
  private readonly fibers = new Set<AnyFiber>()
  private sweepAt = tolerated
  private held: Array<() => void> = []
  /** The end of the processor time that it has spent. Callbacks wait for it, and fibers that are ready do not. */
  private work: Timer | undefined
  private readonly backlog = new Ring<() => void>()
  private readonly origin: number

  constructor(readonly host: Host, readonly name: string, readonly clock: MachineClock) {
    this.origin = Math.max(0, clock.timeOfDay) - clock.elapsed
  }

  /** The monotonic clock. It agrees with the time of day when the process starts, but is never negative. */
  get monotonic(): number {
    return this.origin + this.clock.elapsed
  }

  /** Whether code of the process may run now. After a pause, everything that has waited comes first. */
  get isRunning(): boolean {
    return this.state === "running" && this.held.length === 0
  }

  /** Runs a callback of the process: now, after the pause or the work, or never. */
  enter(run: () => void): void {
    if (this.work === undefined) this.dispatch(run)
    else this.backlog.push(run)
  }

  private dispatch(run: () => void): void {
    if (this.isRunning) this.host.within(this, run)
    else if (this.state !== "ended") this.held.push(run)
  }

  /** Lets the code that runs now take processor time. Its clocks advance at once, and its event loop is blocked. */
  spend(millis: number): void {
    if (this.state === "ended") return
    this.clock.busyUntil = this.host.timers.now + this.clock.lead + Math.ceil(millis)
    this.work ??= this.host.timers.after(this.clock.lead, this.catchUp)
  }

  /** Runs one waiting callback at a time, so that the fibers which it wakes come before the next one. */
  private readonly catchUp = (): void => {
    const { backlog, clock, host } = this
    const next = clock.lead === 0 ? backlog.shift() : undefined
    if (next !== undefined) this.dispatch(next)
    const isBusy = this.state !== "ended" && (clock.lead > 0 || backlog.length > 0)
    this.work = isBusy ? host.timers.after(clock.lead, this.catchUp) : undefined
  }

  /** Lets something leave the process when the virtual time has reached its clock, unless it ends before. */
  emit(output: () => void): void {
    if (this.work === undefined) return output()
    this.host.timers.after(this.clock.lead, () => this.state === "ended" || output())
  }

  /** Starts a fiber of the process. It is interruptible, even if its creator is not. */
  fork<A, E, R>(runtime: Context.Context<R>, effect: Effect.Effect<A, E, R>): Fiber.Fiber<A, E> {
    return Microtask.runForkWith(Context.add(runtime, currentProcess, this), effect)
  }

  /** `origin` is the callback of the program, or the fiber that sleeps. It describes the timer if it leaks. */
  after(millis: number, run: () => void, origin?: unknown): Cancellable {
    const timer = new ProcessTimer(this, this.clock.elapsed + Math.max(0, Math.ceil(millis)), run, origin)
    if (this.state === "ended") return timer
    this.timers.add(timer)
    timer.arm()
    return timer
  }

  /** Called after the speed of the clock has changed. */
  rearm(): void {
    for (const timer of this.timers) timer.arm()
  }

  /** Leaves out the sleeps of fibers that have ended. Effect does not cancel one that is interrupted as it begins. */
  describeTimers(): ReadonlyArray<string> {
    return [...this.timers].flatMap(({ at, origin }) => {
      const due = `due in ${at - this.clock.elapsed} ms`
      if (typeof origin === "function") {
        return `a timer for ${String(origin).replaceAll(/\s+/g, " ").slice(0, 100)}, ${due}`
      }
      return origin !== undefined && (origin as AnyFiber).pollUnsafe() !== undefined ? [] : `a sleep, ${due}` // see `after`
    })
  }

  isAsleep(fiber: AnyFiber): boolean {
    return [...this.timers].some(({ origin }) => origin === fiber)
  }

  adopt(fiber: AnyFiber): void {
    if (this.state === "ended") return
    if (this.fibers.add(fiber).size < this.sweepAt) return
    this.sweepAt = tolerated + 2 * this.liveFibers().length
  }

  /** Returns the fibers that have not ended. */
  liveFibers(): ReadonlyArray<AnyFiber> {
    for (const fiber of this.fibers) if (fiber.pollUnsafe() !== undefined) this.fibers.delete(fiber)
    return [...this.fibers]
  }

  pause(): void {
    if (this.state === "running") this.state = "paused"
  }

  resume(): void {
    if (this.state !== "paused") return
    this.state = "running"
    this.host.timers.after(0, () => {
      const { held } = this
      this.held = []
      for (const run of held) this.enter(run)
    })
  }

  end(): void {
    this.state = "ended"
    this.held = []
    this.work?.cancel()
    this.work = undefined
    this.clock.busyUntil = 0
    for (const timer of this.timers) timer.cancel()
    this.fibers.clear()
  }
}
