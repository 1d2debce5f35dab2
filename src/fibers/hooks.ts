/** What the deterministic runtime takes over from this folder. It sets these when it first runs. */
import type * as Cause from "effect/Cause"
import type * as Fiber from "effect/Fiber"

export const hooks: {
  /** Returns whether it has taken the task. One queue would mix the tasks of several simulated processes. */
  takeTask?: (task: () => void) => boolean
  /** Called when Synod logs a cause, whatever the log level is. */
  onLog?: (fiber: Fiber.Fiber<unknown, unknown>, cause: Cause.Cause<unknown>, message: ReadonlyArray<unknown>) => void
} = {}
