/** Changes the services, the Tracer and the Scheduler of a fiber at once. Effect 4 keeps all three in another way. */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import { currentServices } from "effect/DefaultServices"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as FiberRef from "effect/FiberRef"
import * as FiberRefs from "effect/FiberRefs"
import * as HashMap from "effect/HashMap"
import type { Scheduler } from "effect/Scheduler"
import * as Tracer from "effect/Tracer"

export interface Gate {
  /** Whether a fiber may continue now. */
  isOpen(): boolean
  /** Runs a task later. The gate is open meanwhile. */
  defer(task: () => void): void
}

export type Services = ReadonlyArray<readonly [tag: { readonly key: string }, service: unknown]>

type Annotations = HashMap.HashMap<string, unknown>

/** Adds to the log annotations of a fiber. */
export type Annotate = (outer: Annotations) => Annotations

/** Fibers that begin with the same annotations share one result, so keep the function for as long as its values hold. */
export const annotating = (values: Readonly<Record<string, string>>): Annotate => {
  let last: { readonly outer: Annotations; readonly all: Annotations } | undefined
  return (outer) => {
    if (last?.outer !== outer) last = { outer, all: HashMap.union(outer, HashMap.fromIterable(Object.entries(values))) }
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
  onOperation(fiber: Fiber.RuntimeFiber<unknown, unknown>): void
  onFailure(fiber: Fiber.RuntimeFiber<unknown, unknown>, cause: Cause.Cause<unknown>): void
}

export interface Surroundings {
  readonly services?: Services
  readonly annotate?: Annotate | undefined
  /** Runs each operation. */
  readonly around?: (<X>(f: () => X) => X) | undefined
  readonly observer?: FiberObserver | undefined
  /** Can put a fiber off when it continues after a wait. */
  readonly gate?: Gate | undefined
  /** Counts the tasks of the fibers. Not with `gate`. */
  readonly tasks?: TaskCounts
  /** Called when a fiber begins, or continues after a wait. A yield that its Scheduler has forced is no wait. Not with the two above. */
  readonly onResume?: (fiber: unknown) => void
}

/** Maximum number of tasks that share one task of the inner Scheduler. */
const maxChain = 4

/**
 * If one fiber only hands over to the next, as at a fork or a join, that one follows at once. A trip
 * through the queues of the node would cost more than the task.
 */
const counted = (inner: Scheduler, tasks: TaskCounts): Scheduler => {
  type Arguments = Parameters<Scheduler["scheduleTask"]>
  let running: Arguments | undefined
  let successor: Arguments | undefined
  let length = 0
  const passOn = (first: Arguments): void =>
    inner.scheduleTask(
      () => {
        length = 0
        try {
          for (running = first; running !== undefined; running = successor) {
            successor = undefined
            tasks.pending--
            tasks.begun++
            length++
            running[0]()
          }
        } finally {
          if (successor !== undefined) passOn(successor)
          running = successor = undefined
        }
      },
      first[1],
      first[2]
    )
  return {
    shouldYield: (fiber) => inner.shouldYield(fiber),
    scheduleTask: (...task) => {
      const isAlone = tasks.pending++ === 0
      if (isAlone && running !== undefined && length < maxChain && task[1] === 0 && task[2] !== running[2]) {
        successor = task
      } else passOn(task)
    }
  }
}

const paced = (inner: Scheduler, gate: Gate): Scheduler => ({
  shouldYield: (fiber) => inner.shouldYield(fiber),
  scheduleTask: (task, priority, fiber) =>
    inner.scheduleTask(() => gate.isOpen() ? task() : gate.defer(task), priority, fiber)
})

const watched = (inner: Scheduler, onResume: (fiber: unknown) => void): Scheduler => {
  let yields = 0
  return {
    shouldYield: (fiber) => {
      const priority = inner.shouldYield(fiber)
      if (priority !== false) yields++
      return priority
    },
    scheduleTask: (...task) => {
      if (yields > 0) yields--
      else onResume(task[2])
      inner.scheduleTask(...task)
    }
  }
}

const within = (tracer: Tracer.Tracer, around: NonNullable<Surroundings["around"]>): Tracer.Tracer => ({
  span: (...args) => tracer.span(...args),
  context: (operation, fiber) => around(() => tracer.context(operation, fiber)),
  [Tracer.TracerTypeId]: Tracer.TracerTypeId
})

const isFailure = (value: unknown): value is Exit.Failure<unknown, unknown> =>
  (value as Exit.Exit<unknown> | undefined)?._tag === "Failure" && Exit.isExit(value) // most operations fail the cheap test

/** Returns the `context` of a Tracer that tells the observer what its fibers do. */
export const observing =
  (tracer: Tracer.Tracer, observer: FiberObserver): Tracer.Tracer["context"] => (operation, fiber) => {
    observer.onOperation(fiber)
    const next = tracer.context(operation, fiber)
    if (isFailure(next)) observer.onFailure(fiber, next.cause)
    return next
  }

const observedBy = (tracer: Tracer.Tracer, observer: FiberObserver | undefined): Tracer.Tracer =>
  observer === undefined
    ? tracer
    : {
      span: (...args) => tracer.span(...args),
      context: observing(tracer, observer),
      [Tracer.TracerTypeId]: Tracer.TracerTypeId
    }

interface InternalFiber {
  readonly _fiberRefs: FiberRefs.FiberRefs
  readonly setFiberRefs: (refs: FiberRefs.FiberRefs) => void
}

/** Replaces a service of a running fiber, until the operator that has provided it ends. */
export const replaceService = <I, S>(
  fiber: Fiber.RuntimeFiber<unknown, unknown>,
  tag: Context.Tag<I, S>,
  service: S
): void => {
  const inner = fiber as unknown as InternalFiber // `actor/internal/effectVersion` checks these parts
  const value = Context.add(fiber.currentContext, tag, service)
  inner.setFiberRefs(
    FiberRefs.updateAs(inner._fiberRefs, { fiberId: fiber.id(), fiberRef: FiberRef.currentContext, value })
  )
}

/** `new Map(map)` takes several times as long. */
const copyOf = <K, V>(map: ReadonlyMap<K, V>): Map<K, V> => {
  const copy = new Map<K, V>()
  map.forEach((value, key) => copy.set(key, value))
  return copy
}

/**
 * The fiber keeps the surroundings until it ends, and so do those that it forks. The operators of Effect would copy all its
 * FiberRefs twice for each of them, which costs more than most handlers.
 */
export const surrounded = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  { annotate, around, gate, observer, onResume, services, tasks }: Surroundings
): Effect.Effect<A, E, R> =>
  Effect.withFiberRuntime((fiber) => {
    const inner = fiber as unknown as InternalFiber // `actor/internal/effectVersion` checks these parts
    const locals = copyOf(inner._fiberRefs.locals)
    const set = <V>(ref: FiberRef.FiberRef<V>, value: V): void => {
      const stack = locals.get(ref) ?? []
      locals.set(ref, [[fiber.id(), value], ...stack[0]?.[0] === fiber.id() ? stack.slice(1) : stack])
    }
    if (services !== undefined) {
      const all = copyOf(fiber.currentContext.unsafeMap)
      for (const [{ key }, service] of services) all.set(key, service)
      set(FiberRef.currentContext, Context.unsafeMake(all))
    }
    if (annotate !== undefined) {
      set(FiberRef.currentLogAnnotations, annotate(fiber.getFiberRef(FiberRef.currentLogAnnotations)))
    }
    if (around !== undefined || observer !== undefined) {
      const tracer = observedBy(fiber.currentTracer, observer)
      const all = copyOf(fiber.currentDefaultServices.unsafeMap)
      set(
        currentServices,
        Context.unsafeMake(all.set(Tracer.Tracer.key, around === undefined ? tracer : within(tracer, around)))
      )
    }
    if (gate !== undefined) set(FiberRef.currentScheduler, paced(fiber.currentScheduler, gate))
    else if (tasks !== undefined) set(FiberRef.currentScheduler, counted(fiber.currentScheduler, tasks))
    else if (onResume !== undefined) set(FiberRef.currentScheduler, watched(fiber.currentScheduler, onResume))
    inner.setFiberRefs(FiberRefs.unsafeMake(locals))
    return effect
  })
