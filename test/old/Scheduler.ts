import * as Context from "effect/Context"
import * as Scheduler from "effect/Scheduler"

export * from "effect/Scheduler"

export const defaultScheduler = Context.get(Context.empty(), Scheduler.Scheduler)

/** Runs its tasks only in `step`. */
export class ControlledScheduler {
  readonly executionMode = "async"
  private readonly tasks: Array<() => void> = []

  shouldYield() {
    return false
  }

  makeDispatcher() {
    return { scheduleTask: (task) => this.tasks.push(task), flush: () => this.step() }
  }

  step() {
    for (const task of this.tasks.splice(0)) task()
  }
}
