/** Starts, parks and resumes fibers by hand. The private parts of fibers that this needs are in `fibers/resumption`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import type * as Tracer from "effect/Tracer"
import * as AsyncContext from "../../fibers/AsyncContext.js"
import { assertInstalled } from "../../fibers/effectVersion.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as Requests from "../../fibers/Requests.js"
import { hasDefaultScheduler, internals, interrupt, later, microtasks, schedule } from "../../fibers/resumption.js"

assertInstalled()

export { withFiber } from "effect/Effect"
export { interrupt } from "../../fibers/resumption.js"

/** The fiber of an actor, or one that serves it. */
export type AnyFiber = Fiber.Fiber<unknown, unknown>
export type AnyExit = Exit.Exit<unknown, unknown>
/** What a fiber passes to the fibers that it starts: its services, its loggers and its clock. */
export type References = Context.Context<never>
/** Resumes a waiting fiber with an effect. */
export type Resume = (effect: Effect.Effect<unknown, unknown>) => void
/** The constructor of Effect's fibers. */
export type FiberClass = new(context: References) => AnyFiber
type Program = Effect.Effect<unknown, unknown, unknown>

export const fiberClass = (fiber: AnyFiber): FiberClass => fiber.constructor as FiberClass

/** Creates the interruptible fiber of an actor. `runNow` starts its program. */
export const makeFiber = (
  Class: FiberClass,
  refs: References,
  onExit: (exit: AnyExit) => void
): AnyFiber => {
  const fiber = new Class(refs)
  const observed = fiber as { _observers?: ReadonlyArray<typeof onExit> | undefined } // `effectVersion.ts` checks this part
  // `addObserver` would reserve room for 17 observers, which is a twentieth of an idle actor
  if (observed._observers === undefined) observed._observers = [onExit]
  else fiber.addObserver(onExit)
  return fiber
}

/**
 * Runs an effect in a new or parked fiber, synchronously until it first waits. A pending interruption ends the fiber at
 * this effect.
 */
export const runNow = (fiber: AnyFiber, effect: Program): void => internals(fiber).evaluate(effect)

/** Resumes a parked fiber with an effect, through the scheduler. */
export const runSoon = (fiber: AnyFiber, effect: Program): void => {
  // an interruption has already scheduled the end of the fiber
  if (!internals(fiber)._deferredInterrupt) runNow(fiber, later(effect))
}

/** Runs a task without a fiber, through the scheduler. */
export const soon = (task: () => void): void => microtasks.scheduleTask(task, 0)

export const serviceOf = <I, S>(fiber: AnyFiber, key: Context.Key<I, S>): S | undefined =>
  Context.getOrUndefined(fiber.context, key)

/** Whether a fiber has a Supervisor, or a scheduler such as that of a simulation. */
export const isObserved = (fiber: AnyFiber): boolean =>
  fiber.cache.supervisor !== undefined || !hasDefaultScheduler(fiber)

/**
 * The context that actors inherit from their spawner, without the parts that belong to its request. It is computed
 * once for each context of the spawner, so that many actors share one copy.
 */
export class Inheritance {
  private from: References | undefined = undefined
  private shared: References | undefined = undefined
  /** Whether a Supervisor or a scheduler of the last spawner observes the fibers that it starts. */
  isObserved = false

  of(fiber: AnyFiber): References {
    const { context } = fiber
    if (context !== this.from || this.shared === undefined) {
      this.from = context
      this.isObserved = isObserved(fiber)
      this.shared = Requests.strip(context)
    }
    return this.shared
  }
}

/** Returns the span of the running fiber. A plain handler on the dispatcher's stack has none. */
export const spanHere = (): Tracer.AnySpan | undefined => Fiber.getCurrent()?.cache.span

/** Returns the services of the running fiber, if there is one. */
export const contextHere = (): Context.Context<never> | undefined => Fiber.getCurrent()?.context

/** Starts a fiber with the context of another fiber, and outside of the async context of the running code. */
export const fork = <A, E>(
  refs: References,
  effect: Effect.Effect<A, E>,
  options: { readonly immediate?: boolean } = {}
): Fiber.Fiber<A, E> => forkerOf(refs)(options.immediate === false ? later(effect) : effect)

/** Like `fork`, for many fibers. */
export const forkerOf = (refs: References): <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E> => {
  const run = Effect.runForkWith(refs)
  return (effect) => AsyncContext.empty().runInAsyncScope(() => run(effect))
}

/** Returns whether a fiber can wait for another turn of the event loop. Under `Effect.runSync` it cannot. */
export const canWait = (fiber: AnyFiber): boolean => fiber.cache.scheduler.executionMode !== "sync"

/** Waits until a fiber has ended, and ignores its result. */
export const ended = (fiber: AnyFiber): Effect.Effect<void> => Effect.asVoid(Microtask.awaitFiber(fiber))

/** Interrupts the fibers that the collection has now, and waits for their end. */
export const interruptAll = (fibers: Iterable<AnyFiber>): Effect.Effect<void> =>
  Effect.suspend(() => {
    const all = [...fibers]
    for (const fiber of all) interrupt(fiber)
    return Effect.forEach(all, Microtask.awaitFiber, { discard: true })
  })

/** Synchronously closes a Scope without finalizers. Returns false if it has finalizers. */
export const closeEmpty = (scope: Scope.Closeable, exit: AnyExit): boolean => {
  if (scope.state._tag === "Open") return false
  Scope.closeUnsafe(scope, exit)
  return true
}

/** Whether a Scope has anything to release. */
export const hasFinalizers = (scope: Scope.Closeable): boolean => scope.state._tag === "Open"

/** Sets a reference of the current fiber without running an Effect. */
export const setReference = <A>(fiber: AnyFiber, ref: Context.Reference<A>, value: A): void =>
  fiber.setContext(Context.add(fiber.context, ref, value))

/** The parts of a waiting fiber that `Ask` and `onLeave` use. */
export interface Asker {
  readonly isInterrupted: () => boolean
  /** Called if the fiber is interrupted while it waits. */
  onInterrupt: Resume
}

const nothing = () => {}

class FiberAsker implements Asker {
  onInterrupt: Resume = nothing

  constructor(private readonly fiber: AnyFiber) {}

  isInterrupted(): boolean {
    return internals(this.fiber)._interruptedCause !== undefined
  }
}

/** Returns undefined if the fiber cannot be interrupted. */
export const askerOf = (fiber: AnyFiber): Asker | undefined =>
  internals(fiber).interruptible ? new FiberAsker(fiber) : undefined

/** The asker continues in a task, and not on the stack of the actor that answers. */
export const awaitAnswer = (
  fiber: AnyFiber,
  asker: Asker | undefined,
  ask: (resume: Resume) => void
): Effect.Effect<unknown, unknown> =>
  Effect.callback((resume) => {
    let isParked = false
    ask((answer) => isParked ? schedule(fiber, () => resume(answer)) : resume(answer))
    isParked = true
    return asker && Effect.sync(() => asker.onInterrupt(Effect.interrupt))
  })

/** Represents a waiting fiber of another node. */
export class RemoteAsker implements Asker {
  private left = false
  onInterrupt: Resume = nothing
  readonly isInterrupted = (): boolean => this.left

  leave(): void {
    this.left = true
    this.onInterrupt(Effect.interrupt)
  }
}

/** Like `Effect.raceFirst`, and waits for the finalizers of the loser. */
export const raceToEnd = <A, E, R>(
  one: Effect.Effect<A, E, R>,
  other: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.forkChild(Effect.interruptible(Effect.raceFirst(one, other))),
    Fiber.join,
    Fiber.interrupt
  )
