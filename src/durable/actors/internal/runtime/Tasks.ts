/** The fibers and clocks of a node, for code that runs without a fiber. */
import * as Cause from "effect/Cause"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type AnyFiber, forkerOf, interruptAll, type References } from "../../../../actor/internal/fiber.js"
import { safe, safeLines } from "../../../../core/internal/safeText.js"
import * as AsyncContext from "../../../../fibers/AsyncContext.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import * as Durations from "../../../../time/Durations.js"
import * as EventLoop from "../../../../time/EventLoop.js"
import * as Standstill from "../../../../time/Standstill.js"
import { textOf } from "../errors.js"
import { unescaped } from "../rows/rowKeys.js"
import type { Mode } from "./Mode.js"

/** A warning is repeated after this time at the earliest. */
const quietMillis = 10_000

export class Tasks {
  isStopped = false
  /** Counts the requests for a later turn of the event loop. A test sees from it whether the node works. */
  turns = 0
  /** Tells a test of each crash and defect, also of those that are not logged. */
  onCrash: ((text: string, cause: Cause.Cause<unknown>) => void) | undefined = undefined
  /** Milliseconds on the monotonic clock. */
  readonly now: () => number
  private readonly fork: ReturnType<typeof forkerOf>
  private readonly fibers = new Set<AnyFiber>()
  private readonly warned = new Map<string, number>()

  /** `subject` begins the lines of the log. */
  constructor(
    references: References,
    private readonly clock: Clock.Clock,
    readonly mode: Mode,
    readonly subject = "durable actors"
  ) {
    this.now = Durations.stopwatch(clock)
    this.fork = forkerOf(references)
  }

  /** Returns what the clock of this machine shows. `TimeOfDay` decides whether to believe it. */
  wallClock(): number {
    // oxlint-disable-next-line house/no-wall-clock -- reminders outlive the process
    return this.clock.currentTimeMillisUnsafe()
  }

  /** Returns the time until housekeeping that any tick does. A test that passes days would otherwise stop for each round of it. */
  leisurely(millis: number): number {
    return this.mode.interval(millis, Math.max(millis, 600_000))
  }

  /** Starts a fiber. `onExit` may be called before this returns. It is not called after the node has stopped. */
  run<A, E>(effect: Effect.Effect<A, E>, onExit?: (exit: Exit.Exit<A, E>) => void): AnyFiber | undefined {
    if (this.isStopped) return undefined
    const fiber = this.fork(Effect.exit(effect)) // a simulation reports each fiber that dies
    if (fiber.pollUnsafe() === undefined) this.fibers.add(fiber)
    fiber.addObserver((exit) => {
      this.fibers.delete(fiber)
      if (!this.isStopped) this.guard(() => onExit?.(Exit.isSuccess(exit) ? exit.value : Exit.failCause(exit.cause)))
    })
    return fiber
  }

  /** A stop of the node does not wait for this fiber. */
  abandon(fiber: AnyFiber | undefined): void {
    if (fiber !== undefined) this.fibers.delete(fiber)
  }

  /** Calls a function in a later turn of the event loop, and outside of the async context of any request. */
  soon(f: () => void): void {
    this.turns++
    AsyncContext.scheduleOutside(setImmediate, () => {
      if (!this.isStopped) this.guard(f)
    })
  }

  /** Continues in a later turn of the event loop. */
  readonly nextTurn = EventLoop.turn

  /** Runs code of the runtime. After a defect the memory of `owner` cannot be trusted, so it is aborted. */
  guard(f: () => void, owner?: { readonly abort?: () => void }): void {
    try {
      f()
    } catch (error) {
      this.onCrash?.("a defect of Synod has occurred", Cause.die(error))
      const consequence = owner?.abort === undefined ? "" : ". The partition starts again from the store"
      if (this.isNews("defect")) {
        this.run(ObservedLog.error(`${this.subject}: a defect of Synod has occurred${consequence}`, Cause.die(error)))
      }
      owner?.abort?.()
    }
  }

  private isNews(topic: string): boolean {
    const now = this.now()
    if (now - (this.warned.get(topic) ?? -Infinity) < quietMillis) return false
    if (this.warned.size >= 1_000) this.warned.clear()
    this.warned.set(topic, now)
    return true
  }

  /** Logs a warning, unless one about the same topic is recent. */
  warn(topic: string, text: string, cause: Cause.Cause<unknown> = Cause.empty): void {
    if (this.isNews(topic)) this.log(text, cause)
  }

  log(text: string, cause: Cause.Cause<unknown> = Cause.empty): void {
    if (Cause.hasDies(cause)) this.onCrash?.(text, cause)
    this.run(ObservedLog.warning(`${this.subject}: ${safeLines(text)}`, cause))
  }

  /** Logs a failure of the user's code. A simulation learns of defects in this way, so only repetitions are left out. */
  crashed(actor: string, text: string, cause: Cause.Cause<unknown>): void {
    const line = safe(`${text} at ${unescaped(actor)}`)
    this.onCrash?.(line, cause)
    if (!this.isNews(`${actor} ${text} ${textOf(cause)}`)) return
    this.run(Effect.annotateLogs(ObservedLog.warning(`${this.subject}: ${line}`, cause), { actor }))
  }

  /** Interrupts all fibers, and waits for them. `watch` runs meanwhile. */
  stop(watch: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.isStopped = true
      const watcher = this.fork(watch)
      const wait = Standstill.forFibers(this.clock, interruptAll([...this.fibers]))
      return Effect.andThen(wait, interruptAll([watcher]))
    })
  }
}
