/** Runs the fibers of one task along its tape, in a fixed order and without the event loop. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { JournalRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Driver } from "../../../testing/internal/scheduling.js"
import type { Cancellable } from "../../../testing/internal/Timers.js"
import { type Findings, lineHere } from "./Findings.js"
import type { Promises } from "./Promises.js"
import {
  type Detachable,
  type End,
  type Entry,
  isDetached,
  type Output,
  type Question,
  type Run,
  type Wait
} from "./Task.js"

interface Timer {
  readonly number: number
  readonly at: number
  readonly millis: number
  /** The number of waits that had ended when it was set. Each of them can take any time. */
  readonly round: number
  readonly isOfUser: boolean
  /** True for a `setTimeout` of a task that uses promises. */
  readonly isOfPromise: boolean
  readonly run: () => void
}

const maxOperations = 5_000_000
const maxTimers = 1_000

/** Ends the code that has asked a question beyond the tape. */
const halt = new Error("the check continues this task in another run")

export const impure = "behaves differently when it runs again. Keep state only in actors and in ActorCheck.table"

export class Sandbox implements Driver {
  /** The milliseconds that the task has slept. */
  elapsed = 0
  lastTime: number | undefined = undefined
  end: End | undefined = undefined
  /** Called when no fiber is ready. */
  onIdle: () => void = () => {}
  /** Called before a sleep ends. Others could run during it. */
  onSlept: () => void = () => {}
  /** Whether two fibers were ready at once after the tape, and how often the later one may then go first. */
  hasRace = false
  overtakes = 0
  /** How often all fibers have waited after the tape, and at which of these times `interrupt` is called. */
  pauses = 0
  interruptAt = -1
  interrupt: () => void = () => {}
  /** The `progress` at each read of the clock. A probe lets a stored clock show a later time from one of them on. */
  readonly readsAt = new Set<number>()
  shift = { from: Infinity, millis: 0 }
  /** The number of drawn fractions, and the one that a probe replaces. */
  draws = 0
  redraw = { at: -1, fraction: 0 }
  /** A probe that `isEager` guesses the answers beyond its tape, so that it shows what follows from its last entry. */
  isEager = false
  hasGuessed = false
  /** Set by its first promise. */
  promises: Promises | undefined = undefined
  /** Why the running code must ask no question. */
  ban: string | undefined = undefined
  /** True if it has run before with all but the last entry of its tape, and is compared with that run. */
  isContinuation = false
  /** What it had done when it took the last entry of its tape. */
  beforeLast: Run | undefined = undefined
  private outputs: Array<Output> = []
  private records: Array<JournalRecord> = []
  private question: Question | undefined = undefined
  private isUnexplored = false
  private hasNotified = false
  private elapsedAtEntry = 0
  private serialAtResume = 0
  private position = 0
  private round = 0
  private serial = 0
  private operations = 0
  private readonly ready: Array<() => void> = []
  /** The fibers that go on when no other one is ready. */
  private readonly yielded = new Set<() => void>()
  /** The fibers that go on after those. */
  private readonly settling = new Set<() => void>()
  private readonly timers = new Set<Timer>()
  private readonly waits = new Map<number, { readonly wait: Wait; readonly resume: (value?: string) => void }>()

  /** `place` names the task in a report. */
  constructor(readonly place: string, readonly tape: ReadonlyArray<Entry>, readonly findings: Findings) {}

  get isHalted(): boolean {
    return this.question !== undefined || this.isUnexplored
  }

  /** It grows whenever time can have passed. */
  get progress(): number {
    return this.round + this.elapsed
  }

  /** True if it repeats a part of an earlier run in which it has asked no question. */
  get repeatsWithoutQuestion(): boolean {
    return this.isContinuation && typeof this.tape[this.position] === "object"
  }

  get hasTimers(): boolean {
    return this.timers.size > 0
  }

  /** Whether the user's code waits for something that can come. */
  get isWaiting(): boolean {
    return this.waits.size > 0 || [...this.timers].some(({ isOfUser }) => isOfUser)
  }

  /** Whether the user's code waits for nothing but events. */
  get isAtRest(): boolean {
    return [...this.waits.values()].every(({ wait }) => wait._tag === "Poll" || isDetached(wait)) &&
      ![...this.timers].some(({ isOfUser }) => isOfUser)
  }

  /** Waits until all other fibers wait, in whichever order they run. */
  get settled(): Effect.Effect<void> {
    return Microtask.callback((resume) => {
      const run = () => this.settling.delete(run) && resume(Effect.void)
      this.settling.add(run)
      return Effect.sync(() => void this.settling.delete(run))
    })
  }

  shouldYield(): boolean {
    if (++this.operations === maxOperations) this.refuse("computes without an end. End its loop")
    return this.isHalted
  }

  scheduleTask(run: () => void): void {
    this.ready.push(run)
  }

  scheduleWakeUp(run: () => void): void {
    this.ready.push(run)
  }

  runFiber<A>(_: unknown, run: () => A): A {
    return run()
  }

  /** Ends the run, because the check cannot follow it. Returns an error that ends the running code. */
  refuse(text: string): Error {
    if (!this.isHalted) {
      this.findings.unexplored.add(`${this.place} ${text}`)
      this.isUnexplored = true
    }
    return halt
  }

  emit(output: Output): void {
    this.hasNotified ||= output._tag === "Notice"
    if (!this.isHalted) this.outputs.push(output)
  }

  record(record: JournalRecord): void {
    if (!this.isHalted) this.records.push(record)
  }

  private next(question?: Question): Entry | undefined {
    if (this.position === this.tape.length) return undefined
    if (this.position === this.tape.length - 1) {
      this.beforeLast = { ...this.result, ...question && { question, waits: [] } }
    }
    this.outputs = []
    this.records = []
    this.elapsedAtEntry = this.elapsed
    return this.tape[this.position++]
  }

  /** Throws if the tape has no answer. */
  ask(question: Question): number | string {
    if (this.isHalted) throw halt
    if (this.ban !== undefined) throw this.refuse(`uses time or chance${lineHere()}${this.ban}`)
    const entry = this.next(question)
    if (typeof entry === "object") throw this.refuse(impure)
    if (entry !== undefined) return entry
    if (this.isEager) {
      if (question._tag === "Time") return Number(this.tape.at(-1)) + this.elapsed - this.elapsedAtEntry
      this.hasGuessed = true
      return 0
    }
    this.question = question
    throw halt
  }

  wait(wait: Wait): Effect.Effect<string | undefined> {
    return Microtask.callback((resume) => {
      const number = this.serial++
      this.waits.set(number, { wait, resume: (value) => resume(Effect.succeed(value)) })
      return Effect.sync(() => void this.waits.delete(number))
    })
  }

  /** Waits if a timeout or another fiber could be faster. Those may not have begun yet. */
  delay(kind: Detachable): Effect.Effect<unknown> {
    return Microtask.callback<unknown>((resume) => {
      const run = () => {
        this.yielded.delete(run)
        resume(
          this.isWaiting || this.hasTimers || this.yielded.size > 0
            ? this.wait({ _tag: "Delay", ...kind })
            : Effect.void
        )
      }
      this.yielded.add(run)
      return Effect.sync(() => void this.yielded.delete(run))
    })
  }

  /** Lets others move between the last operation of a handler and its commit. */
  untilCommit<A, E>(handler: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const waits = () => (this.round > 0 || this.hasNotified) && !(this.isEager && this.position === this.tape.length)
    return Effect.tap(handler, () => waits() ? this.wait({ _tag: "Return" }) : Effect.void)
  }

  after(millis: number, run: () => void, isOfUser: boolean, isOfPromise = false): Cancellable {
    if (millis <= 0) {
      const pending = new Set([run])
      this.ready.push(() => pending.delete(run) && run())
      return { cancel: () => pending.delete(run) }
    }
    const timer = {
      number: this.serial++,
      at: this.elapsed + millis,
      millis,
      round: this.round,
      isOfUser,
      isOfPromise,
      run
    }
    if (millis < Infinity) this.timers.add(timer)
    return { cancel: () => this.timers.delete(timer) }
  }

  sleep(duration: Duration.Duration, isOfUser: boolean): Effect.Effect<void> {
    return Microtask.callback((resume) => {
      const timer = this.after(clampedMillis(duration), () => resume(Effect.void), isOfUser)
      return Effect.sync(() => void timer.cancel())
    })
  }

  /** Returns the timers that no other one must precede. */
  private nextTimers(): ReadonlyArray<Timer> {
    const all = [...this.timers]
    return all.filter((timer) => !all.some(({ at, round }) => at < timer.at && round <= timer.round))
  }

  private fire(timer: Timer): void {
    this.onSlept()
    this.timers.delete(timer)
    if (timer.isOfUser && timer.at > this.elapsed) this.emit({ _tag: "Slept", millis: timer.at - this.elapsed })
    this.elapsed = Math.max(this.elapsed, timer.at)
    timer.run()
  }

  private resume(entry: Entry): void {
    if (typeof entry !== "object") return void this.refuse(impure)
    this.serialAtResume = this.serial
    const timer = [...this.timers].find(({ number }) => number === entry.wait)
    if (timer !== undefined) return this.fire(timer)
    const waiting = this.waits.get(entry.wait)
    if (waiting === undefined) return void this.refuse(impure)
    this.waits.delete(entry.wait)
    this.round++
    waiting.resume(entry.found === undefined ? entry.value : JSON.stringify(entry.found))
  }

  /** The rules let these requests arrive without their task. They know only those that began before the last wait ended. */
  private dropDetached(before = Infinity): void {
    for (const [number, { wait }] of this.waits) if (isDetached(wait) && number < before) this.waits.delete(number)
  }

  private drive(): void {
    for (let fired = 0, slept = 0; !this.isHalted;) {
      if (this.ready.length === 0) this.promises?.settle()
      if (this.isHalted) return
      if (this.ready.length === 0 && this.yielded.size > 0) this.ready.push([...this.yielded][0]!)
      if (this.ready.length === 0 && this.settling.size > 0) this.ready.push([...this.settling][0]!)
      if (this.ready.length === 0) this.onIdle()
      if (this.ready.length > 0) {
        this.shouldYield()
        const isRace = this.ready.length > 1 && this.position === this.tape.length
        this.hasRace ||= isRace
        const run = isRace && this.overtakes-- > 0 ? this.ready.pop()! : this.ready.shift()!
        run()
        continue
      }
      if (this.end !== undefined) {
        // the timeout of a `Promise.race` often stays behind, and then does nothing
        const [left] = [...this.timers].filter(({ isOfPromise }) => isOfPromise)
        if (left !== undefined && ++fired <= maxTimers) {
          this.timers.delete(left)
          left.run()
          continue
        }
        this.dropDetached(this.serialAtResume)
        if (this.isWaiting) {
          this.refuse("leaves a fiber, a finalizer or a timer behind. Await it, or use a job or a reminder instead")
        }
        return
      }
      if (this.position === this.tape.length && this.pauses++ === this.interruptAt) {
        this.outputs = []
        this.dropDetached()
        for (const timer of this.timers) if (timer.isOfPromise) this.timers.delete(timer)
        this.interrupt()
        continue
      }
      const timers = this.nextTimers()
      if (this.waits.size === 0 && timers.length === 1) {
        const { findings: { sleeps }, place } = this
        if (timers[0]!.isOfUser) slept += Math.max(0, timers[0]!.at - this.elapsed)
        sleeps.set(place, Math.max(slept, sleeps.get(place) ?? 0))
        if (++fired > maxTimers) this.refuse("sleeps again and again. Limit its repetitions")
        else this.fire(timers[0]!)
        continue
      }
      const entry = this.next()
      if (entry === undefined) return
      this.resume(entry)
    }
  }

  /** Runs the task until it ends, or needs more than its tape has. */
  run(): Run {
    try {
      this.drive()
      this.promises?.settle() // no reaction may run in the next task
    } catch (error) {
      this.refuse(
        `throws in a callback, which ends its process: ${String(error)}. Catch the error, or await its promise`
      )
    }
    if (this.position < this.tape.length) this.refuse(impure)
    return this.result
  }

  private get result(): Run {
    const { end, isHalted, isUnexplored, outputs, question, records, serial } = this
    const waits = isHalted || end !== undefined ? [] : [
      ...Array.from(this.waits, ([number, { wait }]) => [number, wait] as const),
      ...this.nextTimers().map(({ millis, number }) => [number, { _tag: "Timer", millis }] as const)
    ]
    return { outputs, records, question, waits, serial, end: isHalted ? undefined : end, isUnexplored }
  }
}
