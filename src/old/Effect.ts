import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as ConfigProvider from "effect/ConfigProvider"
import type * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import type { Effect as Plain, Success as PlainSuccess } from "effect/Effect"
import * as Base from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { dual } from "effect/Function"
import * as PlainLatch from "effect/Latch"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { hooks } from "../fibers/hooks.js"
import { interrupt, later, schedule, waitFor } from "../fibers/resumption.js"
import { clockWith } from "./Clock.js"

export { into as intoDeferred } from "effect/Deferred"
export * from "effect/Effect"
export {
  catch as catchAll,
  catchCause as catchAllCause,
  catchDefect as catchAllDefect,
  context as runtime,
  contextWith as contextWithEffect,
  result as either,
  TypeId as EffectTypeId,
  updateContext as mapInputContext,
  withFiber as withFiberRuntime
} from "effect/Effect"
export { join as fromFiber } from "effect/Fiber"
export { make as makeSemaphore, makeUnsafe as unsafeMakeSemaphore, type Semaphore } from "effect/Semaphore"

export type Effect<A, E = never, R = never> = Plain<A, E, R>

export declare namespace Effect {
  type Success<T> = PlainSuccess<T>
}

type Any = Plain<unknown, unknown, unknown>

// ---- sequences

export const zipRight: {
  <B, E2, R2>(that: Plain<B, E2, R2>): <A, E, R>(self: Plain<A, E, R>) => Plain<B, E | E2, R | R2>
  <A, E, R, B, E2, R2>(self: Plain<A, E, R>, that: Plain<B, E2, R2>): Plain<B, E | E2, R | R2>
} = Base.andThen

export const zipLeft: {
  <B, E2, R2>(that: Plain<B, E2, R2>): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E | E2, R | R2>
  <A, E, R, B, E2, R2>(self: Plain<A, E, R>, that: Plain<B, E2, R2>): Plain<A, E | E2, R | R2>
} = Base.tap

type Generated<Step, A> = Plain<
  A,
  [Step] extends [never] ? never : [Step] extends [Plain<infer _A, infer E, infer _R>] ? E : never,
  [Step] extends [never] ? never : [Step] extends [Plain<infer _A, infer _E, infer R>] ? R : never
>

export function gen<Step extends Any, A>(body: () => Generator<Step, A, never>): Generated<Step, A>
export function gen<Self, Step extends Any, A>(
  self: Self,
  body: (this: Self) => Generator<Step, A, never>
): Generated<Step, A>
export function gen(self: unknown, body?: (this: unknown) => Generator<Any, unknown, never>): Any {
  return body === undefined ? Base.gen(self as () => Generator<Any, unknown, never>) : Base.gen({ self }, body)
}

/** A plain loop. `repeat` would sleep on the Clock between two runs. */
export const repeatN: {
  (times: number): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E, R>
  <A, E, R>(self: Plain<A, E, R>, times: number): Plain<A, E, R>
} = dual(
  2,
  (self: Any, times: number): Any => times <= 0 ? self : Base.flatMap(self, () => later(repeatN(self, times - 1)))
)

export const forever = <A, E, R>(self: Plain<A, E, R>): Plain<never, E, R> =>
  Base.forever(Base.andThen(self, pause), { disableYield: true })

export const iterate = <A, E, R>(
  state: A,
  options: { readonly while: (state: A) => boolean; readonly body: (state: A) => Plain<A, E, R> }
): Plain<A, E, R> =>
  Base.suspend(() =>
    options.while(state) ? Base.flatMap(options.body(state), (next) => iterate(next, options)) : Base.succeed(state)
  )

// ---- failures

export const dieMessage = (message: string): Plain<never> => Base.die(new Error(message))

export const orElse: {
  <B, E2, R2>(that: () => Plain<B, E2, R2>): <A, E, R>(self: Plain<A, E, R>) => Plain<A | B, E2, R | R2>
  <A, E, R, B, E2, R2>(self: Plain<A, E, R>, that: () => Plain<B, E2, R2>): Plain<A | B, E2, R | R2>
} = Base.catch

export const catchSomeDefect = <A, E, R, B, E2, R2>(
  self: Plain<A, E, R>,
  recover: (defect: unknown) => Option.Option<Plain<B, E2, R2>>
): Plain<A | B, E | E2, R | R2> =>
  Base.catchCause(self, (cause): Plain<B, E | E2, R2> => {
    const died = cause.reasons.find(Cause.isDieReason)
    const recovery = died && recover(died.defect)
    return recovery?._tag === "Some" ? recovery.value : Base.failCause(cause)
  })

const observed = (log: typeof Base.logError) => (...message: ReadonlyArray<unknown>): Plain<void> =>
  Base.withFiber((fiber) => {
    const cause = message.find(Cause.isCause)
    if (cause !== undefined) hooks.onLog?.(fiber, cause, message.filter((part) => part !== cause))
    return log(...message)
  })

export const logWarning = observed(Base.logWarning)

export const logError = observed(Base.logError)

// ---- services

export const serviceFunctionEffect =
  <Service, E0, R0, Args extends Array<unknown>, A, E, R>(
    service: Plain<Service, E0, R0>,
    member: (service: Service) => (...args: Args) => Plain<A, E, R>
  ) =>
  (...args: Args): Plain<A, E | E0, R | R0> => Base.flatMap(service, (found) => member(found)(...args))

export const withConfigProvider: {
  (provider: ConfigProvider.ConfigProvider): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E, R>
  <A, E, R>(self: Plain<A, E, R>, provider: ConfigProvider.ConfigProvider): Plain<A, E, R>
} = dual(
  2,
  (self: Any, provider: ConfigProvider.ConfigProvider) =>
    Base.provideService(self, ConfigProvider.ConfigProvider, provider)
)

export const getFiberRefs: Plain<Context.Context<never>> = Base.context<never>()

export const locally: {
  <T>(ref: Context.Reference<T>, value: T): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E, R>
  <A, E, R, T>(self: Plain<A, E, R>, ref: Context.Reference<T>, value: T): Plain<A, E, R>
} = Base.provideService

// ---- time

export const clock: Plain<Clock.Clock> = clockWith(Base.succeed)

export const withClock: {
  (clock: Clock.Clock): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E, R>
  <A, E, R>(self: Plain<A, E, R>, clock: Clock.Clock): Plain<A, E, R>
} = dual(2, (self: Any, clock: Clock.Clock) => Base.provideService(self, Clock.Clock, clock))

interface Timeout<B> {
  readonly duration: Duration.Input
  readonly onTimeout: () => B
}

interface TimeoutTo<A, B, B2> extends Timeout<B2> {
  readonly onSuccess: (value: A) => B
}

export const timeoutTo: {
  <A, B, B2>(options: TimeoutTo<A, B, B2>): <E, R>(self: Plain<A, E, R>) => Plain<B | B2, E, R>
  <A, E, R, B, B2>(self: Plain<A, E, R>, options: TimeoutTo<A, B, B2>): Plain<B | B2, E, R>
} = dual(
  2,
  (self: Any, { duration, onSuccess, onTimeout }: TimeoutTo<unknown, unknown, unknown>) =>
    Base.timeoutOrElse(Base.map(self, onSuccess), { duration, orElse: () => Base.sync(onTimeout) })
)

export const timeoutFail: {
  <E2>(options: Timeout<E2>): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E | E2, R>
  <A, E, R, E2>(self: Plain<A, E, R>, options: Timeout<E2>): Plain<A, E | E2, R>
} = dual(
  2,
  (self: Any, { duration, onTimeout }: Timeout<unknown>) =>
    Base.timeoutOrElse(self, { duration, orElse: () => Base.failSync(onTimeout) })
)

// ---- fibers

const pause = later(Base.void)

export const yieldNow = (): Plain<void> => pause

/** The fiber continues in a task of its own, unless `register` itself resumes it. */
export const async = <A, E = never, R = never>(
  register: (resume: (effect: Plain<A, E, R>) => void, signal: AbortSignal) => void | Plain<void, never, R>
): Plain<A, E, R> =>
  Base.withFiber((fiber) => {
    const wait = (resume: (effect: Plain<A, E, R>) => void, signal?: AbortSignal) => {
      let state: "registering" | "parked" | "resumed" = "registering"
      const cancel = register((effect) => {
        if (state === "registering") resume(effect)
        else if (state === "parked") schedule(fiber, () => resume(effect))
        state = "resumed"
      }, signal!)
      if (state === "registering") state = "parked"
      return cancel
    }
    // Effect creates a signal only for a function with two parameters
    return Base.callback<A, E, R>(register.length < 2 ? (resume) => wait(resume) : wait)
  })

/** A child is uninterruptible if its parent is. It starts with `later`, which takes no turn of the event loop. */
const asInEffect3 = { startImmediately: true, uninterruptible: "inherit" } as const

export const fork = <A, E, R>(self: Plain<A, E, R>): Plain<Fiber.Fiber<A, E>, never, R> =>
  Base.forkChild(later(self), asInEffect3)

export const forkDaemon = <A, E, R>(self: Plain<A, E, R>): Plain<Fiber.Fiber<A, E>, never, R> =>
  Base.forkDetach(later(self), asInEffect3)

// A fiber of a Scope is always interruptible. Each one in the source is a loop, a timer or a watch that must end with
// its Scope, and programs for Effect 4 expect that they can build a layer in an uninterruptible region.

export const forkIn: {
  (scope: Scope.Scope): <A, E, R>(self: Plain<A, E, R>) => Plain<Fiber.Fiber<A, E>, never, R>
  <A, E, R>(self: Plain<A, E, R>, scope: Scope.Scope): Plain<Fiber.Fiber<A, E>, never, R>
} = dual(2, (self: Any, scope: Scope.Scope) => Base.forkIn(later(self), scope, { startImmediately: true }))

export const forkScoped = <A, E, R>(self: Plain<A, E, R>): Plain<Fiber.Fiber<A, E>, never, R | Scope.Scope> =>
  Base.forkScoped(later(self), { startImmediately: true })

/** An interruption does not wait for the finalizers of the effect. */
export const disconnect = <A, E, R>(self: Plain<A, E, R>): Plain<A, E, R> =>
  Base.uninterruptibleMask((restore) =>
    Base.flatMap(
      forkDaemon(restore(self)),
      (fiber) => Base.onInterrupt(restore(Fiber.join(fiber)), () => Base.sync(() => interrupt(fiber)))
    )
  )

export class Latch {
  readonly open: Plain<void> = Base.sync(() => this.unsafeOpen())
  readonly close: Plain<void> = Base.sync(() => this.unsafeClose())
  readonly release: Plain<void> = Base.suspend(() => Base.asVoid(this.latch.release))
  readonly await: Plain<void>
  private readonly latch: PlainLatch.Latch

  constructor(isOpen: boolean) {
    this.latch = PlainLatch.makeUnsafe(isOpen)
    this.await = waitFor(() => this.latch.isOpen(), this.latch.await)
  }

  unsafeOpen(): void {
    this.latch.openUnsafe()
  }

  unsafeClose(): void {
    this.latch.closeUnsafe()
  }

  readonly whenOpen = <A, E, R>(self: Plain<A, E, R>): Plain<A, E, R> => Base.andThen(this.await, self)
}

export const unsafeMakeLatch = (isOpen = false): Latch => new Latch(isOpen)

export const makeLatch = (isOpen = false): Plain<Latch> => Base.sync(() => new Latch(isOpen))
