import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Schedule from "effect/Schedule"

export * from "effect/Schedule"
export { concat as andThen } from "effect/Schedule"

export interface ScheduleDriver<Out, In = unknown> {
  /** Sleeps until the next recurrence. Fails if the schedule has ended. */
  readonly next: (input: In) => Effect.Effect<Out, unknown>
  readonly reset: Effect.Effect<void>
}

/** Uses the Clock of the fiber that calls `next`. `toStepWithSleep` would keep that of the first fiber. */
export const driver = <Out, In>(schedule: Schedule.Schedule<Out, In>): Effect.Effect<ScheduleDriver<Out, In>> =>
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

export const union: {
  <In2>(
    that: Schedule.Schedule<unknown, In2>
  ): <In>(self: Schedule.Schedule<unknown, In>) => Schedule.Schedule<unknown, In & In2>
  <In, In2>(
    self: Schedule.Schedule<unknown, In>,
    that: Schedule.Schedule<unknown, In2>
  ): Schedule.Schedule<unknown, In & In2>
} = dual(2, (self: Schedule.Schedule<unknown>, that: Schedule.Schedule<unknown>) => Schedule.min([self, that]))

export { union as either }

export const upTo = (duration: Duration.Input) => Schedule.upTo({ duration })

export const fromDelays = (
  first: Duration.Input,
  ...rest: ReadonlyArray<Duration.Input>
): Schedule.Schedule<Duration.Duration> =>
  rest.reduce<Schedule.Schedule<Duration.Duration>>(
    (all, delay) => Schedule.concat(all, Schedule.duration(delay)),
    Schedule.duration(first)
  )
