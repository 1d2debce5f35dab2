/**
 * A task of Effect does not name its fiber, and fibers start and resume each other without any task. So the
 * simulation watches two methods of all fibers.
 */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Predicate from "effect/Predicate"
import * as Queue from "effect/Queue"
import * as Random from "effect/Random"
import * as References from "effect/References"
import type * as Scheduler from "effect/Scheduler"
import * as Semaphore from "effect/Semaphore"
import * as Supervisor from "effect/Supervisor"
import { hooks } from "../../../fibers/hooks.js"
import { later } from "../../../fibers/resumption.js"
import * as Globals from "./Globals.js"

type AnyFiber = Fiber.Fiber<unknown, unknown>
type Method = (this: AnyFiber, ...args: ReadonlyArray<unknown>) => unknown
type Raise = (this: Exit.Failure<unknown, unknown>, fiber: AnyFiber) => unknown
type Register = (this: unknown, resume: (effect: unknown) => void, signal: unknown) => unknown
type Wait = (this: { readonly register: Register }, fiber: { readonly _yielded: unknown }) => unknown

/** What Effect calls. */
export interface Driver {
  readonly shouldYield: (fiber: AnyFiber) => boolean
  readonly scheduleTask: (run: () => void, fiber: AnyFiber) => void
  readonly hasWholeTurn?: (fiber: AnyFiber) => boolean
  readonly scheduleWakeUp: (run: () => void) => void
  readonly runFiber: <A>(fiber: AnyFiber, run: () => A) => A
}

/** The fiber whose continuation is being scheduled. */
let yielding: AnyFiber | undefined

const blockers = new WeakMap<AnyFiber, object | undefined>()

/** Programs put ids into names and messages, so each run counts from the same one. */
const firstFiberId = 1_000_000_000

class Control implements Scheduler.Scheduler, Scheduler.SchedulerDispatcher, Supervisor.Supervisor {
  readonly executionMode = "async"
  private nextId = firstFiberId

  constructor(readonly driver: Driver) {}

  shouldYield(fiber: AnyFiber): boolean {
    return this.driver.shouldYield(fiber)
  }

  hasWholeTurn(fiber: AnyFiber): boolean {
    return this.driver.hasWholeTurn?.(fiber) === true
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this
  }

  /** `fibers/resumption` names the fiber. */
  scheduleTask(run: () => void, _priority: number, fiber = yielding): void {
    if (fiber === undefined) this.driver.scheduleWakeUp(run)
    else this.driver.scheduleTask(run, fiber)
  }

  flush(): void {}

  onStart(fiber: { id: number }): void {
    fiber.id = this.nextId++
  }

  onEnd(): void {}

  onBlock(fiber: AnyFiber, blockedOn: object | undefined): void {
    blockers.set(fiber, blockedOn)
  }

  onUnblock(fiber: AnyFiber): void {
    blockers.set(fiber, undefined)
  }
}

const onLog = (fiber: AnyFiber, cause: Cause.Cause<unknown>, message: unknown): void => {
  if (cause.reasons.length > 0) Globals.current()?.onCause(fiber, cause, message ?? "")
}

const sourceOf = (operation: unknown): string | undefined => {
  const body: unknown = Predicate.hasProperty(operation, "~effect/Effect/args") && operation["~effect/Effect/args"]
  return typeof body === "function" ? String(body) : undefined
}

const sourceOfLog = sourceOf(Effect.log(""))

const isLog = (operation: unknown): boolean => sourceOfLog !== undefined && sourceOf(operation) === sourceOfLog

/**
 * Runs the logs at which a turn would end, and returns the next operation. Without them, the code that follows would have been
 * part of the operation before, and a log must not change the schedule.
 */
const afterLogs = (fiber: AnyFiber, operation: unknown): unknown => {
  const run = (one: unknown): unknown => Reflect.get(one as object, "~effect/Effect/evaluate").call(one, fiber)
  let next = operation
  try {
    while (isLog(next)) next = run(run(next))
    return next
  } catch (error) {
    return Exit.die(error)
  }
}

const prototype = Object.getPrototypeOf(Effect.runFork(Effect.void)) as object // Effect does not export the class
let areFibersWatched = false

/** Also tells the current simulation of each fiber that dies. The hooks stay, because a change discards optimised code. */
export const watchFibers = (): void => {
  if (areFibersWatched) return
  areFibersWatched = true
  hooks.onLog = onLog
  hooks.takeTask = (task) => {
    if (Globals.current() === undefined) return false
    queueMicrotask(task) // the simulation has replaced it
    return true
  }
  Globals.replace<Method>(prototype, "runLoop", (real) =>
    function(effect) {
      const { scheduler } = this.cache
      const run = () => {
        const result = real.call(this, effect)
        if (Exit.isExit(result) && Exit.isFailure(result)) Globals.current()?.onCause(this, result.cause, undefined)
        return result
      }
      return scheduler instanceof Control ? scheduler.driver.runFiber(this, run) : run()
    })
  Globals.replace<Raise>(Object.getPrototypeOf(Exit.fail(0)), "~effect/Effect/evaluate", (real) =>
    function(fiber) {
      Globals.current()?.onRaise(this.cause)
      return real.call(this, fiber)
    })
  // Effect drops the result of a wait that was interrupted
  Globals.replace<Wait>(Object.getPrototypeOf(Effect.never), "~effect/Effect/evaluate", (real) =>
    function(fiber) {
      if (Globals.current() === undefined) return real.call(this, fiber)
      const { register } = this
      let wait = fiber._yielded
      const result = real.call({
        ...this,
        register(resume, signal) {
          return register.call(this, (effect) => {
            if (fiber._yielded !== wait && !(Exit.isExit(effect) && Exit.isSuccess(effect))) Globals.current()?.onLate()
            resume(effect)
          }, signal)
        }
      }, fiber)
      wait = fiber._yielded
      return result
    })
  Globals.replace<Method>(prototype, "yieldNow", (real) =>
    function(effect, priority, isCut, ...rest) {
      const isWithinTurn = isCut === true && this.currentOpCount > 1 && this.cache.scheduler instanceof Control
      const next = isWithinTurn ? afterLogs(this, effect) : effect
      if (typeof next === "symbol") return next // the fiber waits, or has ended
      yielding = this // oxlint-disable-line typescript/no-this-alias
      try {
        return real.call(this, next, priority, isCut, ...rest)
      } finally {
        yielding = undefined
      }
    })
}

const defects = Logger.make<unknown, void>(({ cause, fiber, message }) => onLog(fiber, cause, message))

/** Starts the main fiber of a run, in a task of the driver. */
export const start = <A, E>(
  driver: Driver,
  program: Effect.Effect<A, E>,
  seed: number,
  logger: Logger.Logger<unknown, void>,
  services: Context.Context<never>
): Fiber.Fiber<A, E> => {
  const control = new Control(driver)
  const settings = Context.add(services, Supervisor.Supervisor, control).pipe(
    Context.add(Logger.CurrentLoggers, new Set([logger, defects])),
    Context.add(References.MinimumLogLevel, "All")
  )
  return Effect.runForkWith(settings)(later(Random.withSeed(program, seed)), { scheduler: control })
}

/** Whether the driver decides when a fiber yields. */
export const isDriven = ({ cache: { preventYield, scheduler } }: AnyFiber, driver: Driver): boolean =>
  scheduler instanceof Control && scheduler.driver === driver && !preventYield

/** Returns the ids of the fibers whose end a fiber waits for. */
export const blockersOf = (fiber: AnyFiber): Iterable<number> => {
  const blockedOn = blockers.get(fiber)
  return [...Predicate.isIterable(blockedOn) ? blockedOn : [blockedOn]].filter(Fiber.isFiber).map(({ id }) => id)
}

const obstacles: ReadonlyArray<readonly [is: (blockedOn: unknown) => boolean, text: string]> = [
  [Deferred.isDeferred, "a Deferred that no fiber completes"],
  [Queue.isQueue, "a value of a queue, or for room in it"],
  [Semaphore.isSemaphore, "a permit of a semaphore"]
]

/** Says what a fiber waits for. `others` has the names of its blockers. */
export const obstacleOf = (fiber: AnyFiber, others: ReadonlyArray<string>): string =>
  others.length > 0
    ? `the end of ${others.join(", ")}`
    : obstacles.find(([is]) => is(blockers.get(fiber)))?.[1] ??
      "something that no fiber provides, such as a latch, a callback or the end of other fibers"
