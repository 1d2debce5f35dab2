/** The types of supervision. `Supervision` exports them. */
import type * as Cause from "effect/Cause"
import type * as Schedule from "effect/Schedule"

/**
 * The reaction to a crash.
 *
 * - `resume`: the actor keeps the last state that a handler returned, and handles the next message.
 * - `restart`: the actor's children, timers and Scope end. Then `initial` returns a new state.
 * - `stop`: the actor terminates with the reason `Failed`.
 *
 * @since 0.1.0
 * @category models
 */
export type Directive = "restart" | "resume" | "stop"

/**
 * The delays before restarts. The schedule receives the cause of the crash. When the schedule ends, the actor
 * terminates. The schedule starts again after the actor has run for one period without a crash. The delay and
 * `initial` do not count towards this period.
 *
 * @since 0.1.0
 * @category models
 */
export type Backoff = Schedule.Schedule<unknown, Cause.Cause<unknown>>

/**
 * The supervision of an actor: a decision by the cause of the crash, and a limit. The actor terminates at crash number
 * `intensity + 1` within `periodMillis`, a sliding window on the Effect Clock. If `decide` throws, the actor
 * terminates, and its reason contains both causes.
 *
 * @since 0.1.0
 * @category models
 */
export interface Supervision {
  readonly decide: (cause: Cause.Cause<unknown>) => Directive
  readonly intensity: number
  readonly periodMillis: number
  readonly backoff: Backoff | undefined
}
