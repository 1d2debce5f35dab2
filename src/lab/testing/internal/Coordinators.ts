/** In Effect 4 the caller of a concurrent operator starts the branches itself, so no order has to be kept. */
import type { Task } from "./Order.js"

/** Whether a task does something other than run its fiber. Concurrent operators schedule such tasks for new fibers, and latches and semaphores for the fiber that calls them. */
export const isIndirect = (_run: () => void, _fiber: object): boolean => false

export class Coordinators {
  /** Called for an indirect task. Returns whether the caller must yield, because it is already interrupted. */
  readonly add = (_caller: object | undefined, _fiber: object): boolean => false
  /** Keeps the task of an interrupted fiber whose coordinator has not started. Returns whether it did. */
  readonly hold = (_task: Task): boolean => false
  /** Called after a turn of a fiber. Returns the task that no longer has to wait for it. */
  readonly release = (_fiber: object): Task | undefined => undefined
}
