/** `fiber.ts` for Effect 4. The private parts of fibers that it uses are in `edition/resumption`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import type * as Tracer from "effect/Tracer"
import * as AsyncContext from "../../edition/AsyncContext.js"
import { exitOf } from "../../edition/Fibers.js"
import * as Requests from "../../edition/Requests.js"
import { hasDefaultScheduler, internals, interrupt, later, microtasks, schedule } from "../../edition/resumption.js"
import { assertInstalled } from "./effectVersion.js"

assertInstalled()

export { withFiber, withFiber as withStatus } from "effect/Effect"
export { interrupt } from "../../edition/resumption.js"

export type AnyFiber = Fiber.Fiber<unknown, unknown>
export type AnyExit = Exit.Exit<unknown, unknown>
export type References = Context.Context<never>
export type Resume = (effect: Effect.Effect<unknown, unknown>) => void
export type FiberClass = new(context: References) => AnyFiber
type Program = Effect.Effect<unknown, unknown, unknown>

export const park = (register: (resume: Resume) => void): Effect.Effect<unknown, unknown> => Effect.callback(register)

export const fiberClass = (fiber: AnyFiber): FiberClass => fiber.constructor as FiberClass

/** Effect 4 resumes an interrupted fiber by itself. */
export const interruptBy = (_fiber: AnyFiber, _resume: Resume): void => {}

export const makeFiber = (
  Class: FiberClass,
  refs: References,
  onExit: (exit: AnyExit) => void,
  _program: Program
): AnyFiber => {
  const fiber = new Class(refs)
  fiber.addObserver(onExit)
  return fiber
}

export const runNow = (fiber: AnyFiber, effect: Program): void => internals(fiber).evaluate(effect)

export const runSoon = (fiber: AnyFiber, effect: Program): void => {
  // an interruption has already scheduled the end of the fiber
  if (!internals(fiber)._deferredInterrupt) runNow(fiber, later(effect))
}

export const soon = (task: () => void): void => microtasks.scheduleTask(task, 0)

export const addServices = <I, S>(fiber: AnyFiber, scope: Scope.Scope, key: Context.Key<I, S>, service: S): void =>
  fiber.setContext(Context.add(Context.add(fiber.context, Scope.Scope, scope), key, service))

export const serviceOf = <I, S>(fiber: AnyFiber, key: Context.Key<I, S>): S | undefined =>
  Context.getOrUndefined(fiber.context, key)

export const isObserved = (fiber: AnyFiber): boolean =>
  fiber.cache.supervisor !== undefined || !hasDefaultScheduler(fiber)

export class Inheritance {
  private from: References | undefined = undefined
  private shared: References | undefined = undefined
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

export const spanHere = (): Tracer.AnySpan | undefined => Fiber.getCurrent()?.cache.span

export const fiberHere = (): AnyFiber | undefined => Fiber.getCurrent()

export const contextHere = (): Context.Context<never> | undefined => Fiber.getCurrent()?.context

export const fork = <A, E>(
  refs: References,
  effect: Effect.Effect<A, E>,
  options: { readonly immediate?: boolean } = {}
): Fiber.Fiber<A, E> => forkerOf(refs)(options.immediate === false ? later(effect) : effect)

export const forkerOf = (refs: References): <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E> => {
  const run = Effect.runForkWith(refs)
  return (effect) => AsyncContext.empty().runInAsyncScope(() => run(effect))
}

export const canWait = (fiber: AnyFiber): boolean => fiber.cache.scheduler.executionMode !== "sync"

export const ended = (fiber: AnyFiber): Effect.Effect<void> => Effect.asVoid(exitOf(fiber))

/** Reads all fibers first, because an interrupted one ends at once and may change the collection. */
export const interruptAll = (fibers: Iterable<AnyFiber>): Effect.Effect<void> =>
  Effect.suspend(() => {
    const all = [...fibers]
    for (const fiber of all) interrupt(fiber)
    return Effect.forEach(all, exitOf, { discard: true })
  })

export const makeScope = (): Scope.Closeable => Scope.makeUnsafe()

export const closeEmpty = (scope: Scope.Closeable, exit: AnyExit): boolean => {
  if (scope.state._tag === "Open") return false
  Scope.closeUnsafe(scope, exit)
  return true
}

export const hasFinalizers = (scope: Scope.Closeable): boolean => scope.state._tag === "Open"

export const setFiberRef = <A>(fiber: AnyFiber, ref: Context.Reference<A>, value: A): void =>
  fiber.setContext(Context.add(fiber.context, ref, value))

export interface Asker {
  readonly isInterrupted: () => boolean
  _asyncInterruptor: Resume | null
}

const nothing = () => {}

class FiberAsker implements Asker {
  _asyncInterruptor: Resume = nothing

  constructor(private readonly fiber: AnyFiber) {}

  isInterrupted(): boolean {
    return internals(this.fiber)._interruptedCause !== undefined
  }
}

export const askerOf = (fiber: AnyFiber, _status?: unknown): Asker | undefined =>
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
    return asker && Effect.sync(() => asker._asyncInterruptor?.(Effect.interrupt))
  })

export class RemoteAsker implements Asker {
  private left = false
  _asyncInterruptor: Resume = nothing
  readonly isInterrupted = (): boolean => this.left

  leave(): void {
    this.left = true
    this._asyncInterruptor(Effect.interrupt)
  }
}

/** Returns the Effect that runs a generator, once. */
export const running = (generator: Iterator<unknown>): Program => Effect.gen(() => generator as never)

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
