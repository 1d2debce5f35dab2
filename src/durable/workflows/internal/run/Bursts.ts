/**
 * A burst is all that the fibers of a body do between two moments at which none of them is ready. It has one cause, such as a
 * result that the driver has handed out, and its tasks run first in, first out. So the order within it is the same in each replay.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"

/** The value of a fiber may be the exit of its branch. */
const hasEndedInFailure = (fiber: AnyFiber | undefined): boolean => {
  const exit = fiber && fiber.pollUnsafe()
  const own: unknown = exit?._tag === "Success" ? exit.value : exit
  return Exit.isExit(own) && own._tag === "Failure"
}

export class Bursts {
  /** The number of the present burst. */
  number = 0
  /** True if the driver has caused it. Otherwise a promise may have, which can take another time in a replay. */
  isPrompted = true
  /** True if a branch of `Effect.all` or the like has failed in it, and the other branches are being interrupted. */
  hasFailedBranch = false
  /** The last failure that is no interruption. */
  cause: Cause.Cause<unknown> = Cause.empty
  /** The id of the youngest fiber that has run. */
  youngest = 0
  /** The last fiber that has met a failure in it. */
  private failed: AnyFiber | undefined = undefined
  /** The ids of the fibers that have run in it. */
  private readonly active = new Set<number>()
  /** Such a fiber may take several bursts to end. */
  private readonly interrupted = new WeakSet<AnyFiber>()
  private last: AnyFiber | undefined = undefined
  private readonly tasks: Array<() => void> = []

  /** Queues a task of the body, and returns a function that runs the oldest one. */
  readonly enqueue = (task: () => void): () => void => {
    this.tasks.push(task)
    return this.runNext
  }

  private readonly runNext = (): void => {
    this.tasks.shift()?.()
    if (this.tasks.length === 0) this.number++
  }

  begin(cause: "driver" | "unknown"): void {
    this.number++
    this.isPrompted = cause === "driver"
    this.hasFailedBranch = false
    this.failed = undefined
    this.last = undefined
    if (this.active.size > 0) this.active.clear()
  }

  onOperation(fiber: AnyFiber): void {
    if (fiber === this.last) return
    const id = fiber.id
    this.last = fiber
    this.active.add(id)
    this.youngest = Math.max(this.youngest, id)
  }

  /**
   * Effect does not tell why it interrupts a fiber. The fiber of `Effect.all` sleeps on after a branch has failed, while the
   * others are interrupted in its name. That of a race or a timeout wakes up first, or has a branch that has succeeded.
   */
  onFailure(fiber: AnyFiber, cause: Cause.Cause<unknown>): void {
    if (!Cause.hasInterruptsOnly(cause)) {
      this.failed = fiber
      this.cause = cause
      return
    }
    if (this.interrupted.has(fiber)) return
    this.interrupted.add(fiber)
    if (!hasEndedInFailure(this.failed)) return
    this.hasFailedBranch ||= Cause.interruptors(cause).values().some((id) => !this.active.has(id))
  }
}
