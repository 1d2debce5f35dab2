/**
 * The fibers of one actor, or of the jobs, that continue after a wait. Many waits can end in one turn of the event loop. Those
 * that no longer fit into a slice take their turns at the scheduler.
 */

import { Ring } from "../../../../actor/internal/Ring.js"
import type { Gate } from "../../../../fibers/Surroundings.js"
import { type Runnable, sliceMillis } from "../runtime/Scheduler.js"
import type { Environment } from "./Environment.js"

export class Continuations implements Gate, Runnable {
  private readonly tasks = new Ring<() => void>()

  constructor(private readonly env: Environment, readonly group: string) {}

  /** Without slices, each fiber continues at once. */
  get gate(): Gate | undefined {
    return this.env.tasks.mode.pace(sliceMillis) === 0 ? undefined : this
  }

  isOpen(): boolean {
    return this.env.scheduler.hasTime()
  }

  defer(task: () => void): void {
    this.tasks.push(task)
    this.env.scheduler.add(this)
  }

  get isReady(): boolean {
    return this.tasks.length > 0
  }

  turn(): void {
    this.tasks.shift()!()
  }
}
