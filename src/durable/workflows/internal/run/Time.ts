/**
 * The Clock of a body. `Effect.timeout`, `Effect.retry` and `Effect.delay` decide by that Clock, so a replay must find it as the
 * first run did. The history therefore records each reading of the time of day, and the end of each plain sleep.
 *
 * A plain sleep gets a name only when it ends or becomes durable. A replay gives that name, at the same turn, to the oldest sleep
 * of the same length. Sleeps of one length end in the order in which they began, so that is the same one. A short sleep of
 * `DurableClock` is kept in the same way, but has its name from the start.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { type AnyFiber, withFiber } from "../../../../actor/internal/fiber.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { isBetweenTries } from "../../../../fibers/Loops.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import { derivedFrom } from "../../../../time/Durations.js"
import { clockOfBody, WorkflowInstance } from "../effectWorkflows.js"
import { clockPrefix, type Entry, entryOf, keys, plainPrefix, type Turn } from "../execution/data.js"
import { voidExit } from "../exits.js"
import type { Cue } from "./History.js"
import { type Run, type Scene, sceneOf } from "./Run.js"

/** A shorter sleep keeps its run in memory, and begins again after a crash, unless the body waits for a signal. */
const maxInMemoryMillis = 60_000

/** `Schedule.jittered` gives a sleep between 0.8 and 1.2 times its length, and another one in each run. */
const maxJitter = 1.5

interface Sleep {
  /** The key under which it waits until it has a name. */
  readonly key: string
  readonly turn: Turn
  readonly millis: number
  readonly beganAt: number
  name?: string | undefined
  timer: AnyFiber | undefined
}

const turnIn = (scene: Scene, fiber: AnyFiber): Turn | null => {
  const instance = Context.getOrUndefined(fiber.context, WorkflowInstance)
  return instance === undefined ? null : scene.run.turnOf(scene, instance)
}

const times = new WeakMap<Run, Time>()

/** Runs a short `DurableClock.sleep`, unless it has an entry. Effect makes it an activity, and only its code knows the length. */
export const shortSleep = (run: Run, name: string, turn: Turn, execute: Effect.Effect<void>) => {
  const key = keys.deferred(name)
  if (run.history.started.has(key) || run.history.results.has(key)) return undefined
  let millis = 0
  const note = (duration: Duration.Duration) =>
    Effect.sync(() => {
      millis = clampedMillis(duration)
    })
  const measure = Effect.provideService(execute, Clock.Clock, clockOfBody(run.realClock!, () => undefined, note))
  const wait = run.ask(key, "wait", turn, undefined)
  const begin = () => millis < Infinity ? times.get(run)!.during({ key, name, turn, millis }, () => wait) : wait
  const whole = Effect.flatMap(Effect.andThen(measure, run.ask(key, "write", turn, undefined)), begin)
  // `endDue` ends a sleep without a result
  return Effect.map(whole, (result) => result ?? { exit: voidExit, position: Infinity, hasArrived: true, at: 0 })
}

export class Time {
  /** The sleeps that have no entry, the oldest first. */
  private readonly pending = new Set<Sleep>()
  /** The part of them whose time is over. */
  private readonly due = new Set<Sleep>()
  /** When each plain sleep that has not ended is due, by its key. They have a name or none. */
  private readonly ownKeys = new Map<string, number>()
  /** The latest of those times among the sleeps that the failure of a concurrent branch has cut off. */
  private cutUntil = -Infinity
  private count = 0
  private reading = { moment: -1, millis: 0 }

  constructor(private readonly run: Run) {
    times.set(run, this)
  }

  get isAsleep(): boolean {
    return this.pending.size > 0
  }

  get hasDue(): boolean {
    return this.due.size > 0
  }

  /** A wait of a sleep without a name. It has no durable timer, so only this run can end it. */
  get unnamedWait(): string | undefined {
    return this.run.questions.waits(Infinity).find((key) => this.ownKeys.has(key))
  }

  /** The monotonic time by which each timeout around a running activity would have ended. It is -Infinity without any. */
  get lastDeadline(): number {
    return [...this.ownKeys.values()].reduce((last, one) => Math.max(last, one), this.cutUntil)
  }

  /** The time of day stands still during a moment. Compensations may begin long after the last turn, so they get their own. */
  get moment(): number {
    return this.run.turns.taken + (this.run.isEnding ? 0.5 : 0)
  }

  /** Runs a body with this Clock. */
  provide<A, E, R>(body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.clockWith((real) => {
      this.run.realClock = real
      const own = clockOfBody(real, (isCertain) => this.read(real, isCertain), (duration) => this.sleep(real, duration))
      return Effect.provideService(body, Clock.Clock, derivedFrom(real, own))
    })
  }

  private records(scene: Scene | undefined): scene is Scene {
    return scene?.run === this.run && scene.within === undefined && !this.run.isAbandoned &&
      !this.run.postponement.hasGivenUp
  }

  /**
   * Returns undefined where the real time applies. `isCertain` is false if the reader may only be a logger. Its reading then causes
   * no write, and is stored with the next one.
   */
  private read(real: Clock.Clock, isCertain: boolean): number | undefined {
    const { moment, run, run: { history, mode, setup: { link }, turns } } = this
    const fiber = Fiber.getCurrent()
    if (fiber === undefined) return undefined
    const scene = sceneOf(fiber)
    // Effect runs an activity again that has interrupted itself, and the calls of that try repeat those of the last
    if (scene?.within?.fiber === fiber && isBetweenTries(fiber.context)) {
      scene.within.origin.restart()
      run.uses.restart(scene.within)
    }
    if (!this.records(scene)) return undefined
    if (this.reading.moment !== moment) {
      const [stored, now] = [history.times.get(moment), mode.readTime(() => real.currentTimeMillisUnsafe())]
      if (now === undefined) return undefined
      this.reading = { moment, millis: stored ?? now }
      if (stored === undefined && !turns.isReplaying) {
        const turn = isCertain ? turnIn(scene, fiber) : null
        link.defer(entryOf("time", { number: moment, value: String(now), turn }))
      }
    }
    if (isCertain && link.storeDeferred()) run.wake()
    return this.reading.millis
  }

  private sleep(real: Clock.Clock, duration: Duration.Duration): Effect.Effect<void> {
    const { run } = this
    const millis = clampedMillis(duration)
    return withFiber((fiber) => {
      const scene = sceneOf(fiber)
      if (scene?.within !== undefined) return run.retries.sleep(fiber, real.sleep(duration))
      const asked = this.records(scene) && millis > 0 && millis < Infinity ? turnIn(scene, fiber) : null
      if (asked === null) return real.sleep(duration)
      // it never counts as the question of the body's own fiber, so code may add a sleep between recorded steps
      const turn = { ...asked, isMain: false }
      const key = keys.deferred(`${clockPrefix}of ${millis} ms (${++this.count})`)
      const wait = (awaited: string) => Effect.asVoid(run.ask(awaited, "wait", turn, undefined))
      const awaitTurn = ({ name }: Sleep) => name === undefined ? Effect.void : wait(keys.deferred(name))
      return this.during({ key, turn, millis }, (sleep) => Effect.flatMap(wait(key), () => awaitTurn(sleep)))
    })
  }

  /** Keeps the timer of a sleep in memory while its fiber waits. */
  during<A>(given: Omit<Sleep, "beganAt" | "timer">, wait: (sleep: Sleep) => Effect.Effect<A>): Effect.Effect<A> {
    const { ownKeys, run } = this
    const sleep: Sleep = { ...given, beganAt: run.setup.now(), timer: undefined }
    const timer = Effect.map(run.realClock!.sleep(Duration.millis(sleep.millis)), () => this.onDue(sleep))
    // from here on the driver may release it, also before this fiber has forked the timer or has asked
    const begin = Effect.suspend(() => {
      this.pending.add(sleep)
      if (sleep.name === undefined) ownKeys.set(sleep.key, sleep.beganAt + sleep.millis)
      return Effect.map(Microtask.forkChild(Effect.interruptible(timer)), (forked) => {
        sleep.timer = forked
      })
    })
    const cleanUp = Effect.sync(() => {
      if (run.bursts.hasFailedBranch) this.cutUntil = Math.max(this.cutUntil, ownKeys.get(sleep.key) ?? -Infinity)
      ownKeys.delete(sleep.key)
      this.forget(sleep)
    })
    return Effect.acquireUseRelease(begin, () => wait(sleep), () => cleanUp)
  }

  private forget(sleep: Sleep): void {
    const { timer } = sleep
    const wasDue = this.due.delete(sleep)
    this.pending.delete(sleep)
    sleep.timer = undefined
    if (timer !== undefined && !wasDue) interrupt(timer)
  }

  private onDue(sleep: Sleep): void {
    if (!this.pending.has(sleep)) return
    this.due.add(sleep)
    if (this.run.phase._tag === "Over") this.endDue()
    this.run.wake()
  }

  /** With a name, the sleep waits for the turn of that name. Without one it ends at once, and leaves no trace. */
  private release(sleep: Sleep, name?: string): void {
    sleep.name = name
    this.forget(sleep)
    this.run.questions.release(sleep.key)
  }

  // ---- A replay

  /** Does what the first run has done at this cue. Returns false if the body has not got there. */
  follow({ moment, races, sleep }: Cue, mayGuess: boolean): boolean {
    if (sleep === undefined) return this.reading.moment === moment
    const ratioOf = ({ millis }: Sleep) => Math.max(millis / sleep.millis, sleep.millis / millis)
    let best: Sleep | undefined
    for (const one of this.pending) {
      if (one.turn.races?.at(-1) !== races?.at(-1) || ratioOf(one) > (mayGuess ? maxJitter : 1)) continue
      if (best === undefined || ratioOf(one) < ratioOf(best)) best = one
      if (ratioOf(one) === 1) break
    }
    if (best !== undefined) this.release(best, sleep.name)
    return best !== undefined
  }

  /** Ends the sleeps that are due, without an entry. */
  endDue(): void {
    for (const sleep of this.due) this.release(sleep)
  }

  /** Ends the sleep that would end next, without an entry. */
  endNext(): void {
    const endOf = ({ beganAt, millis }: Sleep) => beganAt + millis
    this.release([...this.pending].reduce((first, one) => endOf(one) < endOf(first) ? one : first))
  }

  // ---- New entries

  private record(sleep: Sleep, kind: "sleep" | "timer", fields: Partial<Entry>): void {
    const { history, isEnding, questions, setup: { link }, turns } = this.run
    const isPlain = sleep.name === undefined
    const name = sleep.name ?? `${plainPrefix}${history.length + link.queued}`
    const turn = isPlain ? { ...sleep.turn, asked: turns.taken, ...isEnding && { isFinal: true } } : sleep.turn
    if (kind === "timer") questions.claim(keys.deferred(name))
    link.add(entryOf(kind, { ...fields, name, turn: isPlain || kind === "timer" ? turn : null, millis: sleep.millis }))
    return isPlain ? this.release(sleep, name) : this.forget(sleep)
  }

  /** Gives each sleep that is due its turn. */
  recordDue(): void {
    for (const sleep of this.due) this.record(sleep, "timer", { value: voidExit })
  }

  /**
   * Replaces timers in memory by durable ones, which outlast the run. It takes all sleeps of one length or none, so that a replay
   * finds them in their order. Returns false if it has taken none.
   */
  persist(which: "all" | "long" | "lasting"): boolean {
    const { setup: { now }, turns } = this.run
    const lengths = new Set<number>()
    for (const { millis, turn } of this.pending) {
      const isLong = millis > maxInMemoryMillis && (which === "long" || turn.asked < turns.taken)
      if (which === "all" || isLong) lengths.add(millis)
    }
    for (const sleep of this.pending) {
      if (!lengths.has(sleep.millis)) continue
      this.record(sleep, "sleep", { number: Math.max(0, Math.ceil(sleep.millis - (now() - sleep.beganAt))) })
    }
    return lengths.size > 0
  }
}
