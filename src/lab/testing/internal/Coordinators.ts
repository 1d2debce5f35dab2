/**
 * Keeps the one order among ready fibers on which Effect relies. A concurrent `Effect.all` or `Effect.forEach` creates a
 * fiber that coordinates its branches. If the caller handles an interruption before this fiber has started, both wait
 * forever. Effect's own scheduler starts the coordinator first, so the simulation does too.
 */
import type * as Fiber from "effect/Fiber"
import type { Task } from "./Order.js"

type AnyFiber = Fiber.RuntimeFiber<unknown, unknown>

/** The parts of Effect's fiber class that this file uses in addition to the public interface. */
interface Internals extends AnyFiber {
  readonly run: () => void
  readonly isInterrupted: () => boolean
  readonly _queue: ReadonlyArray<{ readonly _tag: string }>
  readonly _asyncBlockingOn: unknown
}

const internals = (fiber: AnyFiber) => fiber as Internals // every fiber of effect 3.22 has them

/** Whether a task does something other than run its fiber. Concurrent operators schedule such tasks for new fibers, and latches and semaphores for the fiber that calls them. */
export const isIndirect = (run: () => void, fiber: AnyFiber): boolean => internals(fiber).run !== run

const hasStarted = (fiber: AnyFiber): boolean =>
  internals(fiber)._asyncBlockingOn !== null || fiber.unsafePoll() !== null

const isInterrupted = (fiber: AnyFiber): boolean =>
  internals(fiber).isInterrupted() || internals(fiber)._queue.some(({ _tag }) => _tag === "InterruptSignal")

export class Coordinators {
  private readonly known = new WeakSet<AnyFiber>()
  /** For each caller, the last fiber that a concurrent operator has created for it. */
  private readonly created = new WeakMap<AnyFiber, AnyFiber>()
  /** The task of the caller that waits for each coordinator. */
  private readonly held = new Map<AnyFiber, Task>()

  /** Called for an indirect task. Returns whether the caller must yield, because it is already interrupted. */
  add(caller: AnyFiber | undefined, fiber: AnyFiber): boolean {
    if (caller === undefined || caller === fiber || this.known.has(fiber)) return false
    this.known.add(fiber)
    if (caller.unsafePoll() !== null) return false
    this.created.set(caller, fiber)
    return isInterrupted(caller)
  }

  /** Keeps the task of an interrupted fiber whose coordinator has not started. Returns whether it did. */
  hold(task: Task): boolean {
    const { fiber, run } = task
    const coordinator = fiber && this.created.get(fiber)
    if (fiber === undefined || coordinator === undefined || isIndirect(run, fiber)) return false
    if (hasStarted(coordinator) || !isInterrupted(fiber)) return false
    this.held.set(coordinator, task)
    return true
  }

  /** Called after a turn of a fiber. Returns the task that no longer has to wait for it. */
  release(fiber: AnyFiber): Task | undefined {
    const task = this.held.size === 0 ? undefined : this.held.get(fiber)
    if (task === undefined || !hasStarted(fiber)) return undefined
    this.held.delete(fiber)
    return task
  }
}
