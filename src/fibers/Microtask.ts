/**
 * Forms of Effect's waits and forks that continue a fiber in a microtask. The source uses them for two reasons:
 * - Effect resumes a fiber on the stack of the code that ends its wait, which may be in the middle of a protocol's step.
 * - Effect starts a child, and continues after a yield, in the next turn of the event loop. That doubles the time of an ask.
 *
 * Under any scheduler but the default one, such as that of a simulation, the fiber continues in a task of that scheduler.
 *
 * @internal
 */
import type * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { dual } from "effect/Function"
import * as PlainLatch from "effect/Latch"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import { dispatcherOf, interrupt, later, schedule, waitFor } from "./resumption.js"

// ---- yields

export const yieldNow: Effect.Effect<void> = later(Effect.void)

/** Repeats an effect, and yields after each run. */
export const forever = <A, E, R>(self: Effect.Effect<A, E, R>): Effect.Effect<never, E, R> =>
  Effect.forever(Effect.andThen(self, yieldNow), { disableYield: true })

// ---- waits

/** If `register` itself calls `resume`, the fiber continues at once. */
export const callback = <A, E = never, R = never>(
  register: (
    resume: (effect: Effect.Effect<A, E, R>) => void,
    signal: AbortSignal
  ) => void | Effect.Effect<void, never, R>
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const wait = (resume: (effect: Effect.Effect<A, E, R>) => void, signal?: AbortSignal) => {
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
    return Effect.callback<A, E, R>(register.length < 2 ? (resume) => wait(resume) : wait)
  })

export const awaitDeferred = <A, E>(self: Deferred.Deferred<A, E>): Effect.Effect<A, E> =>
  waitFor(() => Deferred.isDoneUnsafe(self), Deferred.await(self))

export const awaitFiber = <A, E>(self: Fiber.Fiber<A, E>): Effect.Effect<Exit.Exit<A, E>> =>
  waitFor(() => self.pollUnsafe() !== undefined, Fiber.await(self))

export class Latch {
  readonly open: Effect.Effect<void> = Effect.sync(() => this.openUnsafe())
  readonly close: Effect.Effect<void> = Effect.sync(() => this.closeUnsafe())
  readonly release: Effect.Effect<void> = Effect.suspend(() => Effect.asVoid(this.latch.release))
  readonly await: Effect.Effect<void>
  private readonly latch: PlainLatch.Latch

  constructor(isOpen = false) {
    this.latch = PlainLatch.makeUnsafe(isOpen)
    this.await = waitFor(() => this.latch.isOpen(), this.latch.await)
  }

  openUnsafe(): void {
    this.latch.openUnsafe()
  }

  closeUnsafe(): void {
    this.latch.closeUnsafe()
  }

  readonly whenOpen = <A, E, R>(self: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.andThen(this.await, self)
}

/** Takes the options of `Queue.make`. A queue wakes its takers through its dispatcher. */
export const queue = <A, E = never>(options?: Parameters<typeof Queue.make>[0]): Effect.Effect<Queue.Queue<A, E>> =>
  Effect.withFiber((fiber) =>
    Effect.map(Queue.make<A, E>(options), (made) => Object.assign(made, { dispatcher: dispatcherOf(fiber) }))
  )

// ---- forks

const inheriting = { startImmediately: true, uninterruptible: "inherit" } as const

/** The child is uninterruptible if its parent is. */
export const forkChild = <A, E, R>(self: Effect.Effect<A, E, R>): Effect.Effect<Fiber.Fiber<A, E>, never, R> =>
  Effect.forkChild(later(self), inheriting)

/** The fiber is uninterruptible if the one that forks it is. */
export const forkDetach = <A, E, R>(self: Effect.Effect<A, E, R>): Effect.Effect<Fiber.Fiber<A, E>, never, R> =>
  Effect.forkDetach(later(self), inheriting)

// A fiber of a Scope is always interruptible. Each one in the source is a loop, a timer or a watch that must end with
// its Scope, also if its layer was built in an uninterruptible region.

export const forkIn: {
  (scope: Scope.Scope): <A, E, R>(self: Effect.Effect<A, E, R>) => Effect.Effect<Fiber.Fiber<A, E>, never, R>
  <A, E, R>(self: Effect.Effect<A, E, R>, scope: Scope.Scope): Effect.Effect<Fiber.Fiber<A, E>, never, R>
} = dual(
  2,
  (self: Effect.Effect<unknown>, scope: Scope.Scope) => Effect.forkIn(later(self), scope, { startImmediately: true })
)

export const forkScoped = <A, E, R>(
  self: Effect.Effect<A, E, R>
): Effect.Effect<Fiber.Fiber<A, E>, never, R | Scope.Scope> =>
  Effect.forkScoped(later(self), { startImmediately: true })

/** Runs an effect in a fiber of its own, so that an interruption does not wait for its finalizers. */
export const disconnect = <A, E, R>(self: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(
      forkDetach(restore(self)),
      (fiber) => Effect.onInterrupt(restore(Fiber.join(fiber)), () => Effect.sync(() => interrupt(fiber)))
    )
  )

/** Starts a root fiber with these services. */
export const runForkWith = <A, E, R>(context: Context.Context<R>, self: Effect.Effect<A, E, R>): Fiber.Fiber<A, E> =>
  Effect.runForkWith(context)(later(self))
