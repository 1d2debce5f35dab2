/**
 * The Clock of a body. `Effect.timeout`, `Effect.retry` and `Effect.delay` decide by that Clock, so a replay must find it as the
 * first run did. The history therefore records each reading of the time of day, and the end of each plain sleep.
 *
 * A plain sleep has no name. It is known by the number of turns before it, and by its place among the sleeps since then.
 */
import type * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { type AnyFiber, withFiber } from "../../../../actor/internal/fiber.js"
import * as Clocks from "../../../../edition/Clocks.js"
import * as Fibers from "../../../../edition/Fibers.js"
import { clockOfBody, isBetweenTries, WorkflowInstance } from "../../../../edition/Workflows.js"
import { isTestClock } from "../../../../time/Durations.js"
import { clockPrefix, entryOf, keys, type Turn } from "../execution/data.js"
import { voidExit } from "../exits.js"
import { type Run, sceneOf } from "./Run.js"

/** Like a sleep of `DurableClock`, a shorter one keeps its run in memory, and begins again after a crash. */
const maxInMemoryMillis = 60_000

interface Sleep {
  readonly name: string
  readonly turn: Turn
  readonly millis: number
  readonly beganAt: number
  timer: AnyFiber | undefined
}

export class Time {
  /** The sleeps that a timer in memory will end. */
  private readonly pending = new Set<Sleep>()
  /** Those whose time is over, and whose end is not yet recorded. */
  private readonly due = new Set<Sleep>()
  /** The number of sleeps since the last turn, by the race around them. */
  private counts = { taken: 0, byRace: new Map<string, number>() }
  private reading = { taken: -1, millis: 0 }

  constructor(private readonly run: Run) {}

  get isAsleep(): boolean {
    return this.pending.size > 0
  }

  get hasDue(): boolean {
    return this.due.size > 0
  }

  /** Runs a body with this Clock. */
  provide<A, E, R>(body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.clockWith((real) => {
      this.run.realClock = real
      const own = clockOfBody(real, (isCertain) => this.read(real, isCertain), (duration) => this.sleep(real, duration))
      return Effect.withClock(body, isTestClock(real) ? Object.assign(own, { isManual: true }) : own)
    })
  }

  /** `isCertain` is false if the reader may only be a logger. Its reading then causes no write, and is stored with the next one. */
  private read(real: Clock.Clock, isCertain: boolean): number {
    const { run, run: { history, setup: { engine, link }, turns: { isReplaying, taken } } } = this
    const [fiber, millis] = [Fibers.current(), Clocks.timeOfDay(real)]
    const scene = fiber && sceneOf(fiber)
    const within = scene?.within
    // Effect runs an activity again that has interrupted itself, and the calls of that try repeat those of the last
    if (within !== undefined && within.fiber === fiber && isBetweenTries(Fibers.contextOf(fiber!))) {
      within.origin.restart()
    }
    if (scene?.run !== run || within !== undefined || run.phase !== "body" || engine.ground.isCheck) return millis
    const known = history.times.get(taken) ?? (this.reading.taken === taken ? this.reading.millis : undefined)
    if (isReplaying || history.times.has(taken)) return known ?? millis
    if (known === undefined) {
      this.reading = { taken, millis }
      link.defer(entryOf("time", { number: taken, value: String(millis) }))
    }
    if (isCertain && link.storeDeferred()) run.wake()
    return known ?? millis
  }

  private nameOf({ asked, races = [] }: Turn): string {
    if (this.counts.taken !== asked) this.counts = { taken: asked, byRace: new Map() }
    const [{ byRace }, race] = [this.counts, races.at(-1) ?? ""]
    const count = (byRace.get(race) ?? 0) + 1
    byRace.set(race, count)
    return `${clockPrefix}#${asked}.${count}${race && ` in ${race.slice(race.indexOf("/") + 1)}`}`
  }

  private sleep(real: Clock.Clock, duration: Duration.Duration): Effect.Effect<void> {
    const { run, run: { history } } = this
    const millis = Duration.toMillis(duration)
    return withFiber((fiber) => {
      const scene = sceneOf(fiber)
      const instance = Option.getOrUndefined(Context.getOption(Fibers.contextOf(fiber), WorkflowInstance))
      if (scene?.run !== run || scene.within !== undefined || instance === undefined) return real.sleep(duration)
      if (millis <= 0 || millis === Infinity) return real.sleep(duration)
      if (run.phase !== "body") return run.busy(real.sleep(duration))
      // it never counts as the question of the body's own fiber, so code may add or remove a sleep between recorded steps
      const turn = { ...run.turnOf(scene, instance)!, isMain: false }
      const sleep: Sleep = { name: this.nameOf(turn), turn, millis, beganAt: run.setup.now(), timer: undefined }
      const key = keys.deferred(sleep.name)
      const end = Effect.asVoid(run.ask(key, "wait", turn, undefined))
      if (history.results.has(key) || history.started.has(key)) return end
      const begin = Effect.map(
        Effect.fork(Effect.interruptible(Effect.map(real.sleep(duration), () => this.onDue(sleep)))),
        (timer) => void this.pending.add(Object.assign(sleep, { timer }))
      )
      return Effect.acquireUseRelease(begin, () => end, () => Effect.sync(() => this.forget(sleep)))
    })
  }

  private forget(sleep: Sleep): void {
    if (this.pending.delete(sleep)) Fibers.interrupt(sleep.timer!)
    this.due.delete(sleep)
  }

  private onDue(sleep: Sleep): void {
    this.pending.delete(sleep)
    this.due.add(sleep)
    if (this.run.isOver) this.endUnrecorded()
    this.run.wake()
  }

  /** Ends the sleeps that are due without an entry, because no replay will pass them in this way. */
  endUnrecorded(): void {
    const due = [...this.due]
    this.due.clear()
    for (const { name } of due) this.run.questions.release(keys.deferred(name))
  }

  /** Gives each sleep that is due its turn. */
  recordDue(): void {
    const { due, run: { questions, setup: { link } } } = this
    for (const { millis, name, turn } of due) {
      questions.claim(keys.deferred(name))
      link.add(entryOf("timer", { name, value: voidExit, turn, millis }))
    }
    due.clear()
  }

  /** Replaces the timers of long sleeps by durable ones, so that the run can leave the memory. */
  persistLong(): void {
    const { link, now } = this.run.setup
    for (const sleep of this.pending) {
      const left = sleep.millis - (now() - sleep.beganAt)
      if (left <= maxInMemoryMillis) continue
      this.forget(sleep)
      link.add(entryOf("sleep", { name: sleep.name, number: Math.ceil(left) }))
    }
  }
}
