/** Schedules that look at the errors of a job. */
import { Cause, Effect, Schedule } from "effect"

/** Ends at the first error that fails the test. */
export const whileError = (schedule, test) => Schedule.while(schedule, ({ input }) => Effect.succeed(test(input)))

/** Ends at the first error after `most` errors for which `counts` holds. */
export const withBudget = (schedule, most: number, counts) =>
  Schedule.fromStep(Effect.map(Schedule.toStep(schedule), (step) => {
    let spent = 0
    return (now, error) => {
      if (spent >= most) return Cause.done()
      if (counts(error)) spent++
      return step(now, error)
    }
  }))

/** Shows each error to `f`. `Schedule.tap` would miss the one that ends the Schedule. */
export const tapErrors = (schedule, f) =>
  Schedule.fromStep(
    Effect.map(Schedule.toStep(schedule), (step) => (now, error) => Effect.andThen(f(error), step(now, error)))
  )
