/** Changes the services, the Tracer and the Scheduler of a fiber at once. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { CurrentLogAnnotations } from "effect/References"
import * as Scheduler from "effect/Scheduler"
import * as Tracer from "effect/Tracer"
import { hasDefaultScheduler, microtasks } from "./resumption.js"

export interface Gate {
  /** Whether a fiber may continue now. */
  isOpen(): boolean
  /** Runs a task later. The gate is open meanwhile. */
  defer(task: () => void): void
}

export type Services = ReadonlyArray<readonly [tag: { readonly key: string }, service: unknown]>

type Annotations = Readonly<Record<string, unknown>>

/** Adds to the log annotations of a fiber. */
export type Annotate = (outer: Annotations) => Annotations

/** Fibers that begin with the same annotations share one result, so keep the function for as long as its values hold. */
export const annotating = (values: Readonly<Record<string, string>>): Annotate => {
  let last: { readonly outer: Annotations; readonly all: Annotations } | undefined
  return (outer) => {
    if (last?.outer !== outer) last = { outer, all: { ...outer, ...values } }
    return last.all
  }
}

export interface TaskCounts {
  /** The tasks that are scheduled and have not begun. At 0, each of the fibers has ended or waits. */
  pending: number
  begun: number
}

/** Is told what some fibers do. */
export interface FiberObserver {
  onOperation(fiber: Fiber.Fiber<unknown, unknown>): void
  onFailure(fiber: Fiber.Fiber<unknown, unknown>, cause: Cause.Cause<unknown>): void
}

export interface Surroundings {
  readonly services?: Services
  readonly annotate?: Annotate | undefined
  readonly observer?: FiberObserver | undefined
  /** Can put a fiber off when it continues after a wait. */
  readonly gate?: Gate | undefined
  /** Counts the tasks of the fibers. Not with `gate`. */
  readonly tasks?: TaskCounts
  /** Called when a fiber begins, or continues after a wait. A yield that its Scheduler has forced is no wait. Not with the two above. */
  readonly onResume?: (fiber: unknown) => void
}

/** A Scheduler that counts its tasks. */
const counted = (parent: Fiber.Fiber<unknown, unknown>, tasks: TaskCounts): Scheduler.Scheduler => {
  const inner = parent.cache.scheduler
  const isDefault = hasDefaultScheduler(parent)
  return {
    executionMode: inner.executionMode,
    shouldYield: (fiber) => inner.shouldYield(fiber),
    makeDispatcher: () => {
      const dispatcher = isDefault ? microtasks : inner.makeDispatcher()
      return {
        scheduleTask: (task, ...rest) => {
          tasks.pending++
          const run = () => {
            tasks.pending--
            tasks.begun++
            task()
          }
          dispatcher.scheduleTask(run, ...rest)
        },
        flush: () => dispatcher.flush()
      }
    }
  }
}

/** A Scheduler that obeys a gate. A fiber continues on the stack of the code that resumes it, so it must yield before its first operation. */
const paced = (parent: Fiber.Fiber<unknown, unknown>, gate: Gate): Scheduler.Scheduler => {
  const inner = parent.cache.scheduler
  const isDefault = hasDefaultScheduler(parent)
  return {
    executionMode: inner.executionMode,
    shouldYield: (fiber) => inner.shouldYield(fiber) || (fiber.currentOpCount <= 1 && !gate.isOpen()),
    makeDispatcher: () => {
      const dispatcher = isDefault ? microtasks : inner.makeDispatcher()
      return {
        scheduleTask: (task, ...rest) =>
          dispatcher.scheduleTask(() => gate.isOpen() ? task() : gate.defer(task), ...rest),
        flush: () => dispatcher.flush()
      }
    }
  }
}

/** A Scheduler that reports resumptions. A fiber counts its operations anew each time that it continues after a wait. */
const watched = (parent: Fiber.Fiber<unknown, unknown>, onResume: (fiber: unknown) => void): Scheduler.Scheduler => {
  const inner = parent.cache.scheduler
  const isDefault = hasDefaultScheduler(parent)
  return {
    executionMode: inner.executionMode,
    shouldYield: (fiber) => {
      if (fiber.currentOpCount <= 1) onResume(fiber)
      return inner.shouldYield(fiber)
    },
    makeDispatcher: () => isDefault ? microtasks : inner.makeDispatcher()
  }
}

const failurePrototype: unknown = Object.getPrototypeOf(Exit.fail(undefined))

/** It runs for each operation. Operations have many shapes, which makes it slow to read a field. */
const isFailure = (operation: object): operation is Exit.Failure<unknown, unknown> =>
  Object.getPrototypeOf(operation) === failurePrototype

/** Returns the `context` of a Tracer that tells the observer what its fibers do. */
export const observing =
  (tracer: Tracer.Tracer, observer: FiberObserver): NonNullable<Tracer.Tracer["context"]> => (operation, fiber) => {
    observer.onOperation(fiber)
    // a Schedule that has ended fails with `Done`
    if (isFailure(operation) && !Cause.isDone(Cause.squash(operation.cause))) observer.onFailure(fiber, operation.cause)
    return tracer.context ? tracer.context(operation, fiber) : operation["~effect/Effect/evaluate"](fiber)
  }

const observedBy = (tracer: Tracer.Tracer, observer: FiberObserver): Tracer.Tracer =>
  Tracer.make({ span: (options) => tracer.span(options), context: observing(tracer, observer) })

/** Replaces a service of a running fiber, until the operator that has provided it ends. */
export const replaceService = <I, S>(fiber: Fiber.Fiber<unknown, unknown>, tag: Context.Key<I, S>, service: S): void =>
  fiber.setContext(Context.add(fiber.context, tag, service))

/**
 * The fiber keeps the surroundings until it ends, and so do those that it forks. The operators of Effect would set and
 * restore the context once for each of them.
 */
export const surrounded = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  { annotate, gate, observer, onResume, services = [], tasks }: Surroundings
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    let { context } = fiber
    for (const [tag, service] of services) context = Context.add(context, tag as Context.Key<never, unknown>, service) // it is one
    if (annotate !== undefined) {
      context = Context.add(context, CurrentLogAnnotations, annotate(fiber.getRef(CurrentLogAnnotations)))
    }
    if (observer !== undefined) {
      context = Context.add(context, Tracer.Tracer, observedBy(fiber.getRef(Tracer.Tracer), observer))
    }
    if (gate !== undefined) context = Context.add(context, Scheduler.Scheduler, paced(fiber, gate))
    else if (tasks !== undefined) context = Context.add(context, Scheduler.Scheduler, counted(fiber, tasks))
    else if (onResume !== undefined) context = Context.add(context, Scheduler.Scheduler, watched(fiber, onResume))
    fiber.setContext(context)
    return effect
  })
