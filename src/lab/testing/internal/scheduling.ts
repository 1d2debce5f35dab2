/** How a simulation takes control of the fibers of Effect. */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import * as FiberRef from "effect/FiberRef"
import * as FiberRefs from "effect/FiberRefs"
import * as HashSet from "effect/HashSet"
import type * as Logger from "effect/Logger"
import * as LogLevel from "effect/LogLevel"
import * as Random from "effect/Random"
import * as Runtime from "effect/Runtime"
import type * as Scheduler from "effect/Scheduler"
import * as Globals from "./Globals.js"

type AnyFiber = Fiber.RuntimeFiber<unknown, unknown>
type SetExit = (this: AnyFiber, exit: Exit.Exit<unknown, unknown>) => void
type Unwind = (this: AnyFiber & { isInterrupted(): boolean }, exit: Exit.Failure<unknown, unknown>) => unknown
type Resume = (effect: unknown) => void
type Wait = (
  this: { readonly _asyncInterruptor: Resume | null },
  flags: number,
  register: (resume: Resume) => void
) => void
type Log = (this: AnyFiber, message: unknown, cause: Cause.Cause<unknown>, level: unknown) => void

/** What Effect calls. */
export type Driver = Scheduler.Scheduler

/**
 * The maximum number of operations in a shortened turn. One value is drawn for each run, and 0 means that no turn is
 * shortened. A branch of `Effect.all` needs 21 operations before it reaches its own code.
 */
export const paces = [0, 8, 16, 32, 64]

/** Starts the main fiber of a run, in a task of the driver. */
export const start = <A, E>(
  driver: Driver,
  program: Effect.Effect<A, E>,
  seed: number,
  logger: Logger.Logger<unknown, void>,
  services: Context.Context<never>
): Fiber.RuntimeFiber<A, E> =>
  Runtime.runFork(Runtime.updateContext(Runtime.defaultRuntime, () => services))(
    program.pipe(
      Effect.withRandom(Random.make(seed)),
      Effect.locally(FiberRef.currentLoggers, HashSet.make(logger)),
      Effect.locally(FiberRef.currentMinimumLogLevel, LogLevel.All)
    ),
    { scheduler: driver, immediate: false }
  )

/** Whether the driver decides when a fiber yields. */
export const isDriven = (fiber: AnyFiber, driver: Driver): boolean => fiber.currentScheduler === driver

/** Whether the live Clock only yields for a sleep of this length. In Effect 3 it always sets a timer. */
export const isYield = (_millis: number): boolean => false

/** Returns the value of a FiberRef for the fibers that start with these references. */
export const refIn = FiberRefs.getOrDefault

/** Returns the ids of the fibers that a fiber waits for, or that have created the Deferred that it waits for. */
export const blockersOf = (fiber: AnyFiber): Iterable<number> =>
  // every fiber of effect 3.22 has it
  FiberId.ids((fiber as { readonly _asyncBlockingOn?: FiberId.FiberId | null })._asyncBlockingOn ?? FiberId.none)

/** Says what a fiber waits for. `others` has the names of its blockers. */
export const obstacleOf = (_fiber: AnyFiber, others: ReadonlyArray<string>): string =>
  others.length === 0
    ? "something that no fiber provides, such as a value of a queue, a permit, a Deferred or a callback"
    : `${others.join(", ")}, either its end or a Deferred that it created`

const prototype = Object.getPrototypeOf(Effect.runFork(Effect.void)) as object // Effect does not export the class
let areFibersWatched = false

/**
 * Tells the current simulation of each fiber that fails or logs a defect. A supervisor or a logger would miss the fibers
 * of `Effect.runFork`, and depend on the log level. The hooks stay, because each change discards optimised code.
 */
export const watchFibers = (): void => {
  if (areFibersWatched) return
  areFibersWatched = true
  Globals.replace<SetExit>(prototype, "setExitValue", (real) =>
    function(exit) {
      if (exit._tag === "Failure") Globals.current()?.onCause(this, exit.cause, undefined)
      real.call(this, exit)
    })
  // Effect replaces the defect of a finalizer by the interruption that has started it
  Globals.replace<Unwind>(prototype, "Failure", (real) =>
    function(exit) {
      const world = Globals.current()
      if (world !== undefined) {
        if (this.isInterrupted() && Cause.isDie(exit.cause)) world.onCause(this, exit.cause, undefined)
        else world.onRaise(exit.cause)
      }
      return real.call(this, exit)
    })
  // Effect drops the result of a wait that was interrupted
  Globals.replace<Wait>(prototype, "initiateAsync", (real) =>
    function(flags, register) {
      if (Globals.current() === undefined) return real.call(this, flags, register)
      real.call(this, flags, (resume) =>
        register(
          this._asyncInterruptor !== resume ? resume : (effect) => {
            if (this._asyncInterruptor !== resume && !(Exit.isExit(effect) && Exit.isSuccess(effect))) {
              Globals.current()?.onLate()
            }
            resume(effect)
          }
        ))
    })
  Globals.replace<Log>(prototype, "log", (real) =>
    function(message, cause, level) {
      if (!Cause.isEmptyType(cause)) Globals.current()?.onCause(this, cause, message ?? "")
      real.call(this, message, cause, level)
    })
}
