/** @internal */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"

/** Steps through a Schedule by hand. */
export interface ScheduleDriver<Out, In = unknown> {
  /** Sleeps until the next recurrence. Fails if the schedule has ended. */
  readonly next: (input: In) => Effect.Effect<Out, unknown>
  readonly reset: Effect.Effect<void>
}

/** Uses the Clock of the fiber that calls `next`. `Schedule.toStepWithSleep` would keep that of the first fiber. */
export const driverOf = <Out, In>(schedule: Schedule.Schedule<Out, In>): Effect.Effect<ScheduleDriver<Out, In>> =>
  Effect.map(Schedule.toStep(schedule), (step) => ({
    next: (input) =>
      Effect.clockWith((clock) =>
        Effect.flatMap(
          step(clock.currentTimeMillisUnsafe(), input),
          ([output, delay]) =>
            Duration.toMillis(delay) > 0 ? Effect.as(clock.sleep(delay), output) : Effect.succeed(output)
        )
      ),
    reset: Effect.map(Schedule.toStep(schedule), (fresh) => {
      step = fresh
    })
  }))
