/**
 * Suspends and resumes the callers of a batch. `Effect.async` and Effect's scheduler need some closures, a queue and two
 * promises for each of them, which took a fifth of the CPU time of a client with 256 gets in flight.
 *
 * This is the only file of the client that uses internals of Effect's fibers. `test/server/client/Resuming.test.ts` compares it
 * with `Effect.async`.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import * as Option from "effect/Option"
import * as Scheduler from "effect/Scheduler"

/** Resumes a waiting fiber through its scheduler. */
export type Resume = (effect: Effect.Effect<unknown, unknown>) => void

/** The parts of Effect's fiber class that this file uses in addition to the public interface. */
export interface Caller extends Fiber.RuntimeFiber<unknown, unknown> {
  /** Whether the fiber runs, or has messages that wait for the scheduler. */
  readonly _running: boolean
  /** What the fiber waits for, if it can be interrupted and was not. */
  _asyncInterruptor: Resume | null
  /** Runs an effect synchronously until it first waits. */
  readonly start: Resume
}

/** Effect's internal class of program nodes. */
const Primitive = Effect.sync(() => undefined).constructor as new(op: string) =>
  & Effect.Effect<never>
  & Record<"effect_instruction_i0" | "effect_instruction_i1", unknown>

/** Suspends the current fiber until it is resumed or interrupted, as `Effect.async` does. */
export const park = <A, E>(register: (resume: Resume) => void): Effect.Effect<A, E> => {
  const async = new Primitive("Async")
  async.effect_instruction_i0 = register
  async.effect_instruction_i1 = FiberId.none
  return async
}

/** Returns the running fiber. Call it in the function that `park` is given. */
export const currentCaller = (): Caller => Option.getOrThrow(Fiber.getCurrentFiber()) as Caller

/**
 * Runs a parked fiber until it waits again. All unusual cases are left to the scheduler: the fiber was interrupted, it
 * cannot be interrupted, or it has a scheduler of its own, such as that of a test.
 */
export const resumeHere = (caller: Caller, resume: Resume, effect: Effect.Effect<unknown, unknown>): void => {
  const isUsual = caller._asyncInterruptor === resume && caller._running === false &&
    caller.currentScheduler === Scheduler.defaultScheduler
  if (!isUsual) return resume(effect)
  caller._asyncInterruptor = null
  try {
    caller.start(effect)
  } catch (error) {
    // an observer of the fiber has thrown: the process learns of it as it would from the scheduler
    void Promise.reject(error)
  }
}
