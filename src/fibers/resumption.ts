/**
 * Effect runs a fiber on the stack of the code that resumes or interrupts it, which may be in the middle of a
 * protocol's step. These functions let the fiber continue in a task of its own.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import * as AsyncContext from "./AsyncContext.js"
import { hooks } from "./hooks.js"

type AnyFiber = Fiber.Fiber<unknown, unknown>
type AnyEffect = Effect.Effect<unknown, unknown, unknown>

/** The parts of Effect's fiber class that Synod uses in addition to the public interface. */
export interface InternalFiber extends AnyFiber {
  /** Runs an effect synchronously until it first waits, in place of what the fiber waits for. */
  readonly evaluate: (effect: AnyEffect) => void
  /** Parks the fiber, and schedules its continuation. The result is for the fiber's loop. */
  readonly yieldNow: (
    effect: AnyEffect,
    priority: number,
    isAutomatic: boolean,
    dispatcher: Scheduler.SchedulerDispatcher
  ) => Effect.Effect<never>
  readonly interruptible: boolean
  readonly _interruptedCause: unknown
  _running: boolean
  /** Whether the next operation of the fiber is replaced by its interruption. */
  readonly _deferredInterrupt: boolean
}

// `fibers/effectVersion` checks these parts when it loads
export const internals = (fiber: AnyFiber) => fiber as InternalFiber

/** After this number of rounds of microtasks in a row, timers and sockets get a turn. */
const maxRounds = 2_048

/** The original timer. A test or a simulation may replace the global one, and the queue must outlive both. */
export const nextTurn: (run: () => void) => void = globalThis.setImmediate ?? globalThis.setTimeout

/** One queue of microtasks for all fibers. With the `setImmediate` of Effect, an ask takes twice the time. */
class Microtasks implements Scheduler.SchedulerDispatcher {
  private tasks: Array<() => void> = []
  private isScheduled = false
  private rounds = 0
  private readonly resolved = Promise.resolve()

  scheduleTask(task: () => void): void {
    if (hooks.takeTask?.(task) === true) return
    this.tasks.push(task)
    if (this.isScheduled) return
    this.isScheduled = true
    AsyncContext.scheduleOutside(this.microtask, this.flush) // a task without a fiber has no async context of its own
  }

  private readonly microtask = (task: () => void) => this.resolved.then(task)

  readonly flush = (): void => {
    const { tasks } = this
    this.tasks = []
    let next = 0
    try {
      while (next < tasks.length) tasks[next++]!()
    } finally {
      if (next < tasks.length) this.tasks = tasks.slice(next).concat(this.tasks)
      this.isScheduled = this.tasks.length > 0
      this.rounds = this.isScheduled ? this.rounds + 1 : 0
      if (this.rounds % maxRounds !== 0) void this.resolved.then(this.flush)
      else if (this.isScheduled) nextTurn(this.flush)
    }
  }
}

export const microtasks: Scheduler.SchedulerDispatcher = new Microtasks()

const defaultScheduler = Context.get(Context.empty(), Scheduler.Scheduler)

export const hasDefaultScheduler = (fiber: AnyFiber): boolean => fiber.cache.scheduler === defaultScheduler

/** Any other scheduler keeps control of its fibers: that of `runSync`, of a simulation, or of the application. */
export const dispatcherOf = (fiber: AnyFiber): Scheduler.SchedulerDispatcher =>
  hasDefaultScheduler(fiber) ? microtasks : fiber.currentDispatcher

/** Schedules a task that resumes a fiber. The deterministic runtime needs to know which one. */
export const schedule = (fiber: AnyFiber, task: () => void): void => {
  const dispatcher: { scheduleTask(task: () => void, priority: number, fiber: AnyFiber): void } = dispatcherOf(fiber)
  dispatcher.scheduleTask(task, 0, fiber)
}

/** Runs an effect in a later task of the fiber. */
export const later = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => internals(fiber).yieldNow(effect, 0, false, dispatcherOf(fiber)))

/** Leaves the stack of the code that ends the wait. */
export const waitFor = <A, E>(isOver: () => boolean, wait: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.suspend(() => isOver() ? wait : Effect.flatMap(Effect.exit(wait), later))

/** Interrupts a fiber. It runs no further operation, but its finalizers and observers run in a task. */
export const interrupt = (fiber: AnyFiber): void => {
  const inner = internals(fiber)
  if (inner._running) return fiber.interruptUnsafe()
  inner._running = true // so that Effect only notes the interruption
  fiber.interruptUnsafe()
  inner._running = false
  if (!inner._deferredInterrupt) return
  schedule(fiber, () => {
    if (inner._deferredInterrupt && !inner._running) inner.evaluate(Effect.void)
  })
}
