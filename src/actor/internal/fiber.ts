/**
 * The only file that uses internals of Effect's fibers: parking, forking, asking, and the Scope and identity of an
 * actor in its fiber's context.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as ExecutionStrategy from "effect/ExecutionStrategy"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import * as FiberRef from "effect/FiberRef"
import * as FiberRefs from "effect/FiberRefs"
import * as Option from "effect/Option"
import * as Runtime from "effect/Runtime"
import * as RuntimeFlags from "effect/RuntimeFlags"
import * as Scheduler from "effect/Scheduler"
import * as Scope from "effect/Scope"
import * as Supervisor from "effect/Supervisor"
import * as Tracer from "effect/Tracer"
import type { Tagged } from "../Actor.js"
import { AskCycle } from "../ActorError.js"
import type { Cell } from "./Cell.js"
import { assertInstalled } from "./effectVersion.js"
import { Ask, isAsked } from "./Envelope.js"
import { BUSY } from "./Status.js"

assertInstalled()

/** The fiber of an actor, or one that serves it. */
export type LifeFiber = Fiber.RuntimeFiber<unknown, unknown>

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
  _observers: Array<(exit: LifeExit) => void>
  _stack: Array<unknown>
  readonly setFiberRef: <A>(ref: FiberRef.FiberRef<A>, value: A) => void
}

// `effectVersion.ts` checks these parts when this module loads, and the actor tests use each of them
const internals = (fiber: Fiber.RuntimeFiber<unknown, unknown>) => fiber as InternalFiber

/** The actor of a fiber. Child fibers inherit it; `lifeOf` tells them apart by comparing the fibers. */
class Life extends Context.Tag("synod/actor/Life")<Life, Cell>() {}

/** The operations of an actor that its fiber calls. */
export interface LoopBody {
  readonly alive: boolean
  /** Returns the next effect to run. It is the parking effect if there is nothing to do. */
  readonly next: () => Effect.Effect<unknown, unknown, unknown>
  readonly settle: (value: unknown) => void
}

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

const loop = (body: LoopBody): Effect.Effect<void, unknown, unknown> =>
  Effect.whileLoop({ while: () => body.alive, body: () => body.next(), step: (value) => body.settle(value) })

/** The constructor of Effect's fibers. */
export type FiberClass = new(
  id: FiberId.Runtime,
  refs: References,
  flags: RuntimeFlags.RuntimeFlags
) => InternalFiber

export const fiberClass = (fiber: LifeFiber): FiberClass => fiber.constructor as FiberClass

/**
 * Starts the fiber of an actor instance synchronously, until it first waits. A forked fiber would pass through the
 * scheduler, which keeps a runner of 0.4 KB for each such fiber. The fiber is interruptible even if its spawner is not.
 */
export const startLife = (cell: Cell, begin: Effect.Effect<unknown, unknown, unknown> | undefined): void => {
  const life = begin === undefined ? loop(cell) : Effect.zipRight(begin, loop(cell))
  const fiber = new cell.system.FiberClass(FiberId.unsafeMake(), cell.inherited, Runtime.defaultRuntimeFlags)
  cell.fiber = fiber
  // arrays with room for one element, which is all that a parked actor needs: the first `push` would reserve 17, an
  // eighth of the memory of an idle actor
  fiber._observers = [(exit) => cell.onExit(exit)]
  fiber._stack = [undefined]
  fiber._stack.pop()
  const { currentSupervisor } = fiber
  if (currentSupervisor !== Supervisor.none) {
    currentSupervisor.onStart(fiber.currentContext, life as Effect.Effect<unknown, unknown>, Option.none(), fiber)
    fiber.addObserver((exit) => currentSupervisor.onEnd(exit, fiber))
  }
  fiber.start(life)
}

/**
 * Resumes an actor with an effect, synchronously until it first waits. Through the scheduler a message took twice
 * the time. A pending interruption ends the fiber at this effect, so the interruptor of the parked fiber is removed.
 */
export const resumeHere = (cell: Cell, effect: Effect.Effect<unknown, unknown, unknown>): void => {
  if (cell.fiber === undefined) return resumeWithoutFiber(cell, effect)
  const parked = internals(cell.fiber)
  parked._asyncInterruptor = null
  parked.start(effect)
}

/** The first Effect of an instance starts its fiber. An instance that ends before that needs none. */
const resumeWithoutFiber = (cell: Cell, effect: Effect.Effect<unknown, unknown, unknown>): void =>
  cell.alive ? startLife(cell, Effect.map(effect, (value) => cell.settle(value))) : cell.onExit(Exit.void)

/** Ends an instance that runs no handler, through the scheduler. Its fiber, if it has one, is resumed with `effect`. */
export const endLater = (cell: Cell, effect: Effect.Effect<unknown>): void => {
  if (cell.fiber === undefined) return sharedQueue.scheduleTask(() => cell.onExit(Exit.void), 0)
  const parked = internals(cell.fiber)
  parked._asyncInterruptor = null
  parked.resume(effect)
}

/** Sets the callback that resumes a fiber if it is interrupted while parked. */
export const interruptBy = (fiber: LifeFiber, resume: Resume): void => {
  internals(fiber)._asyncInterruptor = resume
}

/**
 * The FiberRefs that actors inherit from their spawner. They are computed once for each state of the spawner's
 * FiberRefs, so that many actors share one copy.
 */
export class Inheritance {
  private from: References | undefined = undefined
  private shared: References | undefined = undefined
  /** Whether a Supervisor or a scheduler of the last spawner observes the fibers that it starts. */
  isObserved = false

  /** `withSpan` is false if messages carry spans. Otherwise an actor would stay in the span of its spawner forever. */
  constructor(private readonly withSpan: boolean) {}

  of(fiber: LifeFiber): References {
    const refs = internals(fiber)._fiberRefs
    if (refs !== this.from || this.shared === undefined) {
      this.from = refs
      const { currentScheduler, currentSupervisor } = internals(fiber)
      this.isObserved = currentSupervisor !== Supervisor.none ||
        (currentScheduler !== Scheduler.defaultScheduler && currentScheduler !== sharedQueue)
      const shared = inOneQueue(FiberRefs.forkAs(refs, fiber.id()), fiber.id())
      this.shared = this.withSpan ? shared : withoutSpan(shared, fiber.id())
    }
    return this.shared
  }
}

/**
 * A scheduler with one queue for the fibers of all actors. Effect's default scheduler keeps a queue for each fiber that
 * it ever resumed, in a WeakMap that every garbage collection must traverse. This scheduler uses its queue for tasks
 * without a fiber. A message whose handler returns an Effect takes half the time.
 */
const sharedQueue: Scheduler.Scheduler = Object.create(Scheduler.defaultScheduler, {
  scheduleTask: {
    value: (task: Scheduler.Task, priority: number) => Scheduler.defaultScheduler.scheduleTask(task, priority)
  }
})

const inOneQueue = (refs: References, fiberId: FiberId.Runtime): References =>
  FiberRefs.getOrDefault(refs, FiberRef.currentScheduler) === Scheduler.defaultScheduler
    ? FiberRefs.updateAs(refs, { fiberId, fiberRef: FiberRef.currentScheduler, value: sharedQueue })
    : refs

const withoutSpan = (refs: References, fiberId: FiberId.Runtime): References =>
  FiberRefs.updateAs(refs, {
    fiberId,
    fiberRef: FiberRef.currentContext,
    value: Context.omit(Tracer.ParentSpan)(FiberRefs.getOrDefault(refs, FiberRef.currentContext))
  })

/** Returns the span of the running fiber. A plain handler on the dispatcher's stack has none. */
export const spanHere = (): Tracer.AnySpan | undefined => Option.getOrUndefined(Fiber.getCurrentFiber())?.currentSpan

/** Starts a fiber with the FiberRefs of another fiber. */
export const fork = <A, E>(
  refs: References,
  effect: Effect.Effect<A, E>,
  options: Runtime.RunForkOptions = {}
): Fiber.RuntimeFiber<A, E> =>
  Runtime.runFork(Runtime.make({
    context: FiberRefs.getOrDefault(refs, FiberRef.currentContext),
    fiberRefs: refs,
    runtimeFlags: Runtime.defaultRuntimeFlags
  }))(effect, options)

/**
 * Starts the fiber that handles a crash, and stores it in the cell while it runs. It does not start synchronously: the
 * restarted actor could crash before `fork` returns, and this fiber would then overwrite the next one.
 */
export const supervise = (cell: Cell, effect: Effect.Effect<void>, onEnd: () => void): void => {
  const fiber = fork(cell.inherited, effect, { immediate: false })
  cell.more.supervisor = fiber
  // an observer is used because a fiber that is interrupted before it starts runs no finalizers
  fiber.addObserver(() => {
    if (cell.more.supervisor === fiber) cell.more.supervisor = undefined
    onEnd()
  })
}

/** Interrupts a fiber without waiting for it. */
export const interrupt = (fiber: Fiber.RuntimeFiber<unknown, unknown>): void =>
  fiber.unsafeInterruptAsFork(FiberId.none)

/** Returns whether a fiber can wait for another turn of the event loop. Under `Effect.runSync` it cannot. */
export const canWait = (fiber: LifeFiber): boolean =>
  !(internals(fiber).currentScheduler instanceof Scheduler.SyncScheduler)

/** Waits until a fiber has ended, and ignores its result. */
export const ended = (fiber: LifeFiber): Effect.Effect<void> => Effect.asVoid(Fiber.await(fiber))

/** Interrupts fibers and waits until they have ended. */
export const interruptAll = (fibers: Iterable<LifeFiber>): Effect.Effect<void> => Fiber.interruptAll(fibers)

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

type ScopeState =
  | { readonly _tag: "Open"; readonly finalizers: ReadonlyMap<unknown, unknown> }
  | { readonly _tag: "Closed"; readonly exit: Exit.Exit<unknown, unknown> }

/**
 * Adds the Scope and the actor to the context of the fiber, and runs `effect`. Needed once for each fiber, before its
 * first effect.
 */
export const withLife = (
  cell: Cell,
  scope: Scope.CloseableScope,
  effect: Effect.Effect<unknown, unknown, unknown>
): Effect.Effect<unknown, unknown, unknown> =>
  Effect.withFiberRuntime((fiber: Fiber.RuntimeFiber<unknown, unknown>) => {
    const { currentContext, setFiberRef } = internals(fiber)
    const context = new Map(currentContext.unsafeMap).set(Scope.Scope.key, scope).set(Life.key, cell)
    setFiberRef.call(fiber, FiberRef.currentContext as FiberRef.FiberRef<unknown>, Context.unsafeMake(context))
    return effect
  })

/**
 * Sends a request from a fiber and waits for the answer. It registers no canceler, which would cost 3 to 5 times as
 * much as the ask. Instead, the actor checks whether the asker was interrupted before it handles the request.
 */
export const askFromFiber = (cell: Cell, message: Tagged, millis: number): Effect.Effect<unknown, unknown> =>
  Effect.withFiberRuntime((fiber: Fiber.RuntimeFiber<unknown, unknown>, status) => {
    const asker = lifeOf(fiber)
    if (asker !== undefined) {
      const chain = cycle(asker, cell)
      if (chain !== undefined) return Effect.die(new AskCycle({ chain }))
    }
    const gone = RuntimeFlags.interruptible(status.runtimeFlags) ? internals(fiber) : undefined
    return park((resume) => {
      const { deadlines, now } = cell.system.deadlinesOf(millis)
      const ask = new Ask(cell, message, resume, gone, deadlines, now + millis)
      if (asker !== undefined) asker.asking = ask
      cell.ask(ask)
    })
  })

/** Returns the ask whose handler runs in this fiber. */
export const askOf = (fiber: LifeFiber): Ask | undefined => {
  const letter = lifeOf(fiber)?.current
  return isAsked(letter) ? letter : undefined
}

/**
 * Calls `leave` when the asker no longer waits: after the answer, the timeout, or an interruption. An early answer by
 * `self.reply` does not count.
 */
export const onLeave = (ask: Ask, leave: () => void): void => {
  const { resume } = ask
  ask.resume = (exit) => {
    resume(exit)
    if (!ask.answered) leave()
  }
  const asker = ask.asker as InternalFiber | undefined // `askFromFiber` created it
  const interruptor = asker?._asyncInterruptor
  if (asker === undefined || interruptor === null || interruptor === undefined) return
  asker._asyncInterruptor = (effect) => {
    interruptor(effect)
    leave()
  }
}

/** Represents a waiting fiber of another node, with the parts that `Ask` and `onLeave` use. */
export class RemoteAsker implements Pick<InternalFiber, "isInterrupted" | "_asyncInterruptor"> {
  private left = false
  _asyncInterruptor: (effect: Effect.Effect<unknown, unknown>) => void = () => {}
  readonly isInterrupted = (): boolean => this.left

  leave(): void {
    this.left = true
    this._asyncInterruptor(Effect.interrupt)
  }
}

/** Returns the actor whose handler runs in this fiber, or undefined. */
export const lifeOf = (fiber: Fiber.RuntimeFiber<unknown, unknown>): Cell | undefined => {
  const cell = internals(fiber).currentContext.unsafeMap.get(Life.key) as Cell | undefined
  return cell !== undefined && cell.fiber === fiber ? cell : undefined
}

/**
 * Follows the chain of waiting actors from the asked one. Returns the chain if it leads back to the asker, which means
 * a deadlock.
 */
const cycle = (asker: Cell, target: Cell) => {
  const chain = [asker.address]
  let at: Cell | undefined = target
  while (at !== undefined && at.status === BUSY) {
    chain.push(at.address)
    if (at === asker) return chain
    at = at.asking?.pending === true ? at.asking.target : undefined
  }
  return undefined
}

export type LifeExit = Exit.Exit<unknown, unknown>

/** Continues with the current fiber. */
export const withFiber = <A, E, R>(then: (fiber: LifeFiber) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiberRuntime<A, E, R>(then)

/** Sets a FiberRef of the current fiber without running an Effect. */
export const setFiberRef = <A>(fiber: LifeFiber, ref: FiberRef.FiberRef<A>, value: A): void =>
  internals(fiber).setFiberRef(ref, value)
