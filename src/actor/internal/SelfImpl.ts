/** The implementation of `Self` for one actor instance. Its timers and watches end with the instance. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import type * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as Requests from "../../fibers/Requests.js"
import * as Spans from "../../fibers/Spans.js"
import * as Durations from "../../time/Durations.js"
import { driverOf } from "../../time/ScheduleDriver.js"
import { type SpawnError, StashFull } from "../ActorError.js"
import type { Terminated } from "../DeathWatch.js"
import type { Cell } from "./Cell.js"
import { Note, Tick, type Watcher } from "./Envelope.js"
import { type AnyFiber, fork, interrupt, spanHere } from "./fiber.js"
import { forward } from "./forward.js"
import { stop } from "./Lifecycle.js"
import * as SlowPath from "./MailboxSlowPath.js"
import { textOf } from "./remote/addressCodec.js"
import { arrived } from "./Tracing.js"
import type { ActorRef, Behavior, Self, SpawnOptions, Tagged, Timers } from "./types.js"

interface Timer {
  readonly key: string
  readonly kind: "once" | "every"
  active: boolean
  fiber: AnyFiber | undefined
}

interface Watch {
  active: boolean
  readonly target: Cell
  readonly watcher: Watcher
}

/** Refs that two systems decoded are equal, but not the same object. */
const keyOf = (ref: ActorRef<never>): unknown => Equal.isEqual(ref) ? textOf(ref.address) : ref

const endWatch = (watch: Watch): void => {
  watch.active = false
  watch.target.watchers?.delete(watch.watcher)
}

export class SelfImpl implements Self<Tagged> {
  private timersByKey: Map<string, Timer> | undefined = undefined
  private watches: Map<unknown, Set<Watch>> | undefined = undefined
  private over = false
  /** The number of running pipes and pending `once` timers. */
  private pending = 0

  constructor(private readonly cell: Cell) {}

  get ref(): ActorRef<Tagged> {
    return this.cell as unknown as ActorRef<Tagged> // the cell is the ref (see ActorRef.ts)
  }

  /** Whether the instance will get a message that it has arranged itself: by `pipe`, or by `timers.once`. */
  get isWaiting(): boolean {
    return this.pending > 0
  }

  stop(): void {
    const { cell } = this
    // the group restarts a permanent child
    if (cell.group?.restartsAfter(cell, { _tag: "Stopped" }) === true) cell.leave()
    else stop(cell, cell.options.shutdownMillis, cell.options.drain !== "process")
  }

  unsafeStash(message: Tagged): boolean {
    return SlowPath.stash(this.cell, message)
  }

  stash(message: Tagged): Effect.Effect<void, StashFull> {
    return Effect.suspend(() =>
      this.unsafeStash(message)
        ? Effect.void
        : Effect.fail(new StashFull({ address: this.cell.address, capacity: this.cell.options.mailbox.capacity }))
    )
  }

  unstashAll(): void {
    SlowPath.unstashAll(this.cell)
  }

  reply(request: Tagged, exit: Exit.Exit<unknown, unknown>): void {
    SlowPath.reply(this.cell, request, exit)
  }

  forward<N extends Tagged>(to: ActorRef<N>, message: N): void {
    forward(this.cell, to as unknown as Cell, message) // the cell is the ref (see ActorRef.ts)
  }

  spawn<N, E, R>(
    behavior: Behavior<N, E, R>,
    options?: SpawnOptions
  ): Effect.Effect<ActorRef<N>, E | SpawnError, R> {
    return this.cell.system.spawn(this.cell, behavior, options)
  }

  pipe<A, E, R>(
    effect: Effect.Effect<A, E, R>,
    message: (exit: Exit.Exit<A, E>) => Tagged
  ): Effect.Effect<void, never, R> {
    return Effect.suspend(() => {
      // the effect outlives the locks and the transaction of its handler, but it continues the same trace
      const span = spanHere()
      const open = (exit: Exit.Exit<A, E>): Tagged | undefined => {
        if (this.over) return undefined
        const result = message(exit)
        if (this.cell.system.isTraced) arrived(result, Spans.realSpan(span))
        return result
      }
      const piped = Effect.flatMap(
        Effect.exit(span === undefined ? effect : Effect.withParentSpan(effect, span)),
        (exit) => Effect.sync(() => this.cell.note(new Note(() => open(exit))))
      )
      const forked = Microtask.forkIn(Requests.outside(piped), this.cell.instanceScope())
      return Effect.map(forked, (fiber) => {
        this.pending++
        fiber.addObserver(() => this.pending--)
      })
    })
  }

  watch(ref: ActorRef<never>, message: (terminated: Terminated) => Tagged): void {
    const target = ref as unknown as Cell // the cell is the ref (see ActorRef.ts)
    const key = keyOf(ref)
    const watch: Watch = {
      active: true,
      target,
      watcher: (terminated) => {
        const { extras, system } = this.cell
        const note = new Note(() => {
          if (!watch.active) return undefined
          watch.active = false
          const same = this.watches?.get(key)
          if (same?.delete(watch) === true && same.size === 0) this.watches?.delete(key)
          return message(terminated)
        })
        // the last messages of an actor of another node may not be in the mailbox yet
        if (terminated.address.node !== system.node) {
          extras?.backlogs?.forEach((backlog) => backlog.flush())
          if (extras?.afterProxy !== undefined) return extras.afterProxy(() => this.cell.note(note))
        }
        this.cell.note(note)
      }
    }
    this.watches ??= new Map()
    this.watches.set(key, (this.watches.get(key) ?? new Set<Watch>()).add(watch))
    if (target.terminated !== undefined) watch.watcher({ address: target.address, reason: { _tag: "NotFound" } })
    else (target.watchers ??= new Set()).add(watch.watcher)
  }

  unwatch(ref: ActorRef<never>): void {
    const key = keyOf(ref)
    this.watches?.get(key)?.forEach(endWatch)
    this.watches?.delete(key)
  }

  get timers(): Timers<Tagged> {
    return {
      once: (key, delay, message) =>
        this.arm(key, "once", (timer) => Effect.andThen(Durations.sleep(delay), this.tick(timer, message))),
      every: (key, schedule, message) =>
        this.arm(key, "every", (timer) =>
          Effect.flatMap(
            driverOf(Schedule.isSchedule(schedule) ? schedule : Schedule.spaced(schedule)),
            (driver) =>
              Effect.ignore(Microtask.forever(Effect.andThen(
                // the first step of a schedule is its first delay, so a fixed delay does not tick immediately
                driver.next(undefined),
                this.tick(timer, message)
              )))
          )),
      cancel: (key) => this.cancel(key)
    }
  }

  private arm(key: string, kind: Timer["kind"], program: (timer: Timer) => Effect.Effect<void>): void {
    if (this.over) return
    this.cancel(key)
    const timer: Timer = { key, kind, active: true, fiber: undefined }
    if (kind === "once") this.pending++
    ;(this.timersByKey ??= new Map()).set(key, timer)
    timer.fiber = fork(this.cell.inherited, program(timer))
  }

  /** Adds a tick to the mailbox and waits until it was handled or stashed. */
  private tick(timer: Timer, message: Tagged): Effect.Effect<void> {
    return Microtask.callback<void>((resume) => {
      const open = () => {
        tick.isStashed = false
        return timer.active ? message : undefined
      }
      const tick: Tick = new Tick(open, () => {
        if (timer.kind === "once" && !tick.isStashed) this.forget(timer)
        resume(Effect.void)
      })
      this.cell.note(tick)
    })
  }

  private forget(timer: Timer): void {
    if (!timer.active) return
    timer.active = false
    if (timer.kind === "once") this.pending--
    this.timersByKey?.delete(timer.key)
  }

  private cancel(key: string): void {
    const timer = this.timersByKey?.get(key)
    if (timer === undefined) return
    this.forget(timer)
    if (timer.fiber !== undefined) interrupt(timer.fiber)
  }

  /** Ends all timers and watches. Results of `pipe` are dropped from here on. */
  end(): void {
    this.over = true
    for (const key of this.timersByKey?.keys() ?? []) this.cancel(key)
    for (const same of this.watches?.values() ?? []) same.forEach(endWatch)
    this.watches = undefined
  }
}

export const millisOf = (duration: Duration.Input | undefined, otherwise: number): number =>
  duration === undefined ? otherwise : clampedMillis(duration)
