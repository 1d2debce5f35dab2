/**
 * What actors need of the internals of Effect's fibers: parking, forking, inheritance and Scopes. Only this file and
 * `shortPath.ts` use these internals.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as ExecutionStrategy from "effect/ExecutionStrategy"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import * as FiberRef from "effect/FiberRef"
import * as FiberRefs from "effect/FiberRefs"
import type * as FiberStatus from "effect/FiberStatus"
import { constVoid } from "effect/Function"
import * as Option from "effect/Option"
import * as Runtime from "effect/Runtime"
import * as RuntimeFlags from "effect/RuntimeFlags"
import * as Scheduler from "effect/Scheduler"
import * as Scope from "effect/Scope"
import * as Supervisor from "effect/Supervisor"
import type * as Tracer from "effect/Tracer"
import * as AsyncContext from "../../edition/AsyncContext.js"
import { ownResume } from "../../edition/Callers.js"
import * as Requests from "../../edition/Requests.js"
import { assertInstalled } from "./effectVersion.js"

assertInstalled()

export { interrupt } from "../../edition/Fibers.js"

/** The fiber of an actor, or one that serves it. */
export type AnyFiber = Fiber.RuntimeFiber<unknown, unknown>

/** The FiberRefs that a fiber passes to the fibers that it starts: context, logger, clock. */
export type References = FiberRefs.FiberRefs

/** The parts of Effect's fiber class that this file uses in addition to the public interface. */
interface InternalFiber extends Fiber.RuntimeFiber<unknown, unknown> {
  /** Runs an effect synchronously until it first waits. */
  readonly start: (effect: Effect.Effect<unknown, unknown, unknown>) => void
  /** Runs an effect when the scheduler reaches it. */
  readonly resume: (effect: Effect.Effect<unknown, unknown, unknown>) => void
  readonly currentContext: Context.Context<never>
  readonly currentScheduler: Scheduler.Scheduler
  readonly currentSupervisor: Supervisor.Supervisor<unknown>
  readonly _fiberRefs: References

  readonly isInterrupted: () => boolean
  /** Resumes a parked fiber that is interrupted. */
  _asyncInterruptor: Resume | null
  _observers: Array<(exit: AnyExit) => void>
  _stack: Array<unknown>
  readonly setFiberRef: <A>(ref: FiberRef.FiberRef<A>, value: A) => void
}

// `effectVersion.ts` checks these parts when this module loads, and the actor tests use each of them
const internals = (fiber: Fiber.RuntimeFiber<unknown, unknown>) => fiber as InternalFiber

interface Primitive extends Effect.Effect<unknown, unknown> {
  effect_instruction_i0: unknown
  effect_instruction_i1: unknown
}

/**
 * Effect's internal class of program nodes. `Effect.async` wraps such a node in eight closures and two objects, which
 * took a third of the cost of an ask.
 */
const PrimitiveClass = Effect.sync(() => undefined).constructor as new(op: string) => Primitive

/** Resumes a waiting fiber with an effect. */
export type Resume = (effect: Effect.Effect<unknown, unknown>) => void

/**
 * Parks the current fiber until `register`'s callback receives an effect to run. An interruption also resumes the fiber
 * if it is interruptible.
 */
export const park = (register: (resume: Resume) => void): Effect.Effect<unknown, unknown> => {
  const async = new PrimitiveClass("Async")
  async.effect_instruction_i0 = register
  async.effect_instruction_i1 = FiberId.none
  return async
}

/** The constructor of Effect's fibers. */
export type FiberClass = new(
  id: FiberId.Runtime,
  refs: References,
  flags: RuntimeFlags.RuntimeFlags
) => InternalFiber

export const fiberClass = (fiber: AnyFiber): FiberClass => fiber.constructor as FiberClass

/** Sets the callback that resumes a fiber if it is interrupted while parked. */
export const interruptBy = (fiber: AnyFiber, resume: Resume): void => {
  internals(fiber)._asyncInterruptor = resume
}

type Program = Effect.Effect<unknown, unknown, unknown>

/** Creates the interruptible fiber of an actor. `runNow` starts its program. */
export const makeFiber = (
  Class: FiberClass,
  refs: References,
  onExit: (exit: AnyExit) => void,
  program: Program
): AnyFiber => {
  const fiber = new Class(FiberId.unsafeMake(), refs, Runtime.defaultRuntimeFlags)
  // arrays with room for one element, which is all that a parked actor needs: the first `push` would reserve 17, an
  // eighth of the memory of an idle actor
  fiber._observers = [onExit]
  fiber._stack = [undefined]
  fiber._stack.pop()
  const { currentSupervisor } = fiber
  if (currentSupervisor !== Supervisor.none) {
    currentSupervisor.onStart(fiber.currentContext, program as Effect.Effect<unknown, unknown>, Option.none(), fiber)
    fiber.addObserver((exit) => currentSupervisor.onEnd(exit, fiber))
  }
  return fiber
}

/**
 * Runs an effect in a new or parked fiber, synchronously until it first waits. A pending interruption ends the fiber at
 * this effect, so the interruptor of the parked fiber is removed.
 */
export const runNow = (fiber: AnyFiber, effect: Program): void => {
  const parked = internals(fiber)
  parked._asyncInterruptor = null
  parked.start(effect)
}

/** Resumes a parked fiber with an effect, through the scheduler. */
export const runSoon = (fiber: AnyFiber, effect: Program): void => {
  const parked = internals(fiber)
  parked._asyncInterruptor = null
  parked.resume(effect)
}

/** Runs a task without a fiber, through the scheduler. */
export const soon = (task: () => void): void => sharedQueue.scheduleTask(task, 0)

/** Adds a Scope and one other service to the context of the running fiber, for the rest of its lifetime. */
export const addServices = <I, S>(
  fiber: AnyFiber,
  scope: Scope.Scope,
  { key }: Context.Tag<I, S>,
  service: S
): void => {
  const context = new Map(fiber.currentContext.unsafeMap).set(Scope.Scope.key, scope).set(key, service)
  setFiberRef(fiber, FiberRef.currentContext, Context.unsafeMake(context))
}

export const serviceOf = <I, S>(fiber: AnyFiber, { key }: Context.Tag<I, S>): S | undefined =>
  fiber.currentContext.unsafeMap.get(key) as S | undefined // the key has this type

export const isSupervised = (fiber: AnyFiber): boolean => internals(fiber).currentSupervisor !== Supervisor.none

/** Whether a fiber has a Supervisor, or a scheduler such as that of a simulation. */
export const isObserved = (fiber: AnyFiber): boolean => {
  const { currentScheduler } = internals(fiber)
  return isSupervised(fiber) ||
    (currentScheduler !== sharedQueue && currentScheduler !== Scheduler.defaultScheduler)
}

/**
 * The FiberRefs that actors inherit from their spawner, which are all but those of its request. They are computed
 * once for each state of the spawner's FiberRefs, so that many actors share one copy.
 */
export class Inheritance {
  private from: References | undefined = undefined
  private shared: References | undefined = undefined
  /** Whether a Supervisor or a scheduler of the last spawner observes the fibers that it starts. */
  isObserved = false

  of(fiber: AnyFiber): References {
    const refs = internals(fiber)._fiberRefs
    if (refs !== this.from || this.shared === undefined) {
      this.from = refs
      this.isObserved = isObserved(fiber)
      this.shared = inOneQueue(Requests.strip(FiberRefs.forkAs(refs, fiber.id())), fiber.id())
    }
    return this.shared
  }
}

/** As in Effect's default scheduler, timers and sockets get a turn after this number of rounds of microtasks in a row. */
const maxRounds = 2_048

const microtask = (task: () => void) => Promise.resolve().then(task)
const timer = (task: () => void) => setTimeout(task, 0)

/** Its tasks belong to many requests, so they run in the async context of none. */
const runner = new Scheduler.SchedulerRunner((rounds, drain) =>
  rounds < maxRounds
    ? AsyncContext.scheduleOutside(microtask, () => drain(rounds + 1))
    : AsyncContext.scheduleOutside(timer, () => drain(0))
)

/**
 * A scheduler with one queue for the fibers of all actors. Effect's default scheduler keeps a queue for each fiber that
 * it ever resumed, in a WeakMap that every garbage collection must traverse. With one queue, a message whose handler
 * returns an Effect takes half the time.
 */
const sharedQueue: Scheduler.Scheduler = Object.create(Scheduler.defaultScheduler, {
  scheduleTask: { value: (task: Scheduler.Task, priority: number) => runner.scheduleTask(task, priority) }
})

/** A `ManagedRuntime` builds its layers on a `SyncScheduler`, which from the first wait on only forwards to the default one. */
const isDefault = (scheduler: Scheduler.Scheduler): boolean =>
  scheduler === Scheduler.defaultScheduler || (scheduler instanceof Scheduler.SyncScheduler && scheduler.deferred)

const inOneQueue = (refs: References, fiberId: FiberId.Runtime): References =>
  isDefault(FiberRefs.getOrDefault(refs, FiberRef.currentScheduler))
    ? FiberRefs.updateAs(refs, { fiberId, fiberRef: FiberRef.currentScheduler, value: sharedQueue })
    : refs

/** Returns the span of the running fiber. A plain handler on the dispatcher's stack has none. */
export const spanHere = (): Tracer.AnySpan | undefined => Option.getOrUndefined(Fiber.getCurrentFiber())?.currentSpan

export const fiberHere = (): AnyFiber | undefined => Option.getOrUndefined(Fiber.getCurrentFiber())

/** Returns the services of the running fiber, if there is one. */
export const contextHere = (): Context.Context<never> | undefined =>
  Option.getOrUndefined(Fiber.getCurrentFiber())?.currentContext

/** Starts a fiber with the FiberRefs of another fiber, and outside of the async context of the running code. */
export const fork = <A, E>(
  refs: References,
  effect: Effect.Effect<A, E>,
  options: Runtime.RunForkOptions = {}
): Fiber.RuntimeFiber<A, E> => {
  const context = FiberRefs.getOrDefault(refs, FiberRef.currentContext)
  const runtime = Runtime.make({ context, fiberRefs: refs, runtimeFlags: Runtime.defaultRuntimeFlags })
  return AsyncContext.empty().runInAsyncScope(() => Runtime.runFork(runtime)(effect, options))
}

/** Like `fork`, for many fibers. They need no Runtime, and share one queue. */
export const forkerOf = (refs: References): <A, E>(effect: Effect.Effect<A, E>) => Fiber.RuntimeFiber<A, E> => {
  const id = FiberId.unsafeMake()
  const shared = inOneQueue(refs, id)
  return <A, E>(effect: Effect.Effect<A, E>) => {
    const fiber = makeFiber(anyFiberClass, FiberRefs.forkAs(shared, id), constVoid, effect)
    AsyncContext.empty().runInAsyncScope(runNow, undefined, fiber, effect)
    return fiber as Fiber.RuntimeFiber<A, E> // it runs this effect
  }
}
const anyFiberClass = fiberClass(Effect.runFork(Effect.void))

/** Returns whether a fiber can wait for another turn of the event loop. Under `Effect.runSync` it cannot. */
export const canWait = (fiber: AnyFiber): boolean =>
  !(internals(fiber).currentScheduler instanceof Scheduler.SyncScheduler)

/** Waits until a fiber has ended, and ignores its result. */
export const ended = (fiber: AnyFiber): Effect.Effect<void> => Effect.asVoid(Fiber.await(fiber))

/** Interrupts fibers and waits until they have ended. */
export const interruptAll = (fibers: Iterable<AnyFiber>): Effect.Effect<void> => Fiber.interruptAll(fibers)

/** Creates a Scope without running a fiber: the effect of `Scope.make` wraps a plain function. */
export const makeScope = (): Scope.CloseableScope =>
  ((newScope as unknown as Primitive).effect_instruction_i0 as () => Scope.CloseableScope)()
const newScope = Scope.make(ExecutionStrategy.sequential)

/** Synchronously closes a Scope without finalizers. Returns false if it has finalizers. */
export const closeEmpty = (scope: Scope.CloseableScope, exit: Exit.Exit<unknown, unknown>): boolean => {
  const inner = scope as unknown as { state: ScopeState }
  if (inner.state._tag === "Closed") return true
  if (inner.state.finalizers.size > 0) return false
  inner.state = { _tag: "Closed", exit } // all that `Scope.close` would do, in a fiber of its own
  return true
}

/** Whether a Scope has anything to release. */
export const hasFinalizers = (scope: Scope.CloseableScope): boolean => {
  const { state } = scope as unknown as { state: ScopeState }
  return state._tag === "Open" && state.finalizers.size > 0
}

type ScopeState =
  | { readonly _tag: "Open"; readonly finalizers: ReadonlyMap<unknown, unknown> }
  | { readonly _tag: "Closed"; readonly exit: Exit.Exit<unknown, unknown> }

export type AnyExit = Exit.Exit<unknown, unknown>

/** Continues with the current fiber. */
export const withFiber = <A, E, R>(then: (fiber: AnyFiber) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiberRuntime<A, E, R>(then)

/** Sets a FiberRef of the current fiber without running an Effect. */
export const setFiberRef = <A>(fiber: AnyFiber, ref: FiberRef.FiberRef<A>, value: A): void =>
  internals(fiber).setFiberRef(ref, value)

/** The parts of a waiting fiber that `Ask` and `onLeave` use. */
export type Asker = Pick<InternalFiber, "isInterrupted" | "_asyncInterruptor">

/** Continues with the current fiber, and with the status that `askerOf` needs. */
export const withStatus: <A, E>(
  then: (fiber: AnyFiber, status?: FiberStatus.Running) => Effect.Effect<A, E>
) => Effect.Effect<A, E> = Effect.withFiberRuntime

/** Returns undefined if the fiber cannot be interrupted. */
export const askerOf = (fiber: AnyFiber, status: FiberStatus.Running | undefined): Asker | undefined =>
  RuntimeFlags.interruptible(status!.runtimeFlags) ? internals(fiber) : undefined

/** Parks the current fiber for an ask. It registers no canceler, which would cost 3 to 5 times as much as the ask. */
export const awaitAnswer = (
  _fiber: AnyFiber,
  _asker: Asker | undefined,
  ask: (resume: Resume) => void
): Effect.Effect<unknown, unknown> => park((resume) => ask(ownResume(resume)))

/** Represents a waiting fiber of another node. */
export class RemoteAsker implements Asker {
  private left = false
  _asyncInterruptor: (effect: Effect.Effect<unknown, unknown>) => void = () => {}
  readonly isInterrupted = (): boolean => this.left

  leave(): void {
    this.left = true
    this._asyncInterruptor(Effect.interrupt)
  }
}

/** The operation that `Effect.gen` would make through two closures and a `suspend`. */
class Run {
  readonly _op = "Iterator"
  constructor(readonly effect_instruction_i0: Iterator<unknown>) {}
}
Object.setPrototypeOf(Run.prototype, Effect.sync(() => {}))

/** Returns the Effect that runs a generator, once. */
export const running = (generator: Iterator<unknown>) =>
  new Run(generator) as unknown as Effect.Effect<unknown, unknown, unknown>

/** Like `Effect.raceFirst`, and waits for the finalizers of the loser. Effect 3 interrupts that only when the racing fiber ends. */
export const raceToEnd = <A, E, R>(
  one: Effect.Effect<A, E, R>,
  other: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(Effect.fork(Effect.interruptible(Effect.raceFirst(one, other))), Fiber.join, Fiber.interrupt)
