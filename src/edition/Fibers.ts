/** The members of a fiber, which have other names in Effect 4. */
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import type * as FiberRef from "effect/FiberRef"
import * as FiberRefs from "effect/FiberRefs"
import * as Option from "effect/Option"
import * as Runtime from "effect/Runtime"
import type * as Tracer from "effect/Tracer"

type AnyFiber = Fiber.RuntimeFiber<unknown, unknown>

/** Returns the running fiber. Plain code that a timer or the dispatcher of actors calls has none. */
export const current = (): AnyFiber | undefined => Option.getOrUndefined(Fiber.getCurrentFiber())

/** Whether a fiber continues in its own async context after a wait, and not in that of the code that resumes it. */
export const keepsAsyncContext: boolean = false

export const isFiber: (value: unknown) => boolean = Fiber.isFiber

export const idOf = (fiber: AnyFiber): number => fiber.id().id

export const spanOf = (fiber: AnyFiber): Tracer.AnySpan | undefined => fiber.currentSpan

export const refOf = <A>(fiber: AnyFiber, ref: FiberRef.FiberRef<A>): A => fiber.getFiberRef(ref)

/** Returns null if the fiber has not ended. */
export const poll = <A, E>(fiber: Fiber.RuntimeFiber<A, E>): Exit.Exit<A, E> | null => fiber.unsafePoll()

export const exitOf = <A, E>(fiber: Fiber.RuntimeFiber<A, E>): Effect.Effect<Exit.Exit<A, E>> => fiber.await

/** Takes over the FiberRefs of a child. In Effect 4 nothing returns from a child. */
export const inheritAll = (fiber: AnyFiber): Effect.Effect<void> => fiber.inheritAll

/** Interrupts a fiber without waiting for it. Its finalizers do not run on the stack of the caller. */
export const interrupt = (fiber: AnyFiber): void => fiber.unsafeInterruptAsFork(FiberId.none)

export const contextOf = (fiber: AnyFiber): Context.Context<never> => fiber.currentContext

export const servicesOf = <R>(runtime: Runtime.Runtime<R>): Context.Context<R> => runtime.context

/** Starts an interruptible fiber in a task, with one changed FiberRef. */
export const forkWith = <A, E, R, T>(
  runtime: Runtime.Runtime<R>,
  effect: Effect.Effect<A, E, R>,
  fiberRef: FiberRef.FiberRef<T>,
  value: T
): Fiber.RuntimeFiber<A, E> =>
  Runtime.runFork(Runtime.make({ ...runtime, runtimeFlags: Runtime.defaultRuntimeFlags }))(effect, {
    immediate: false,
    updateRefs: (refs, fiberId) => FiberRefs.updateAs(refs, { fiberId, fiberRef, value })
  })
