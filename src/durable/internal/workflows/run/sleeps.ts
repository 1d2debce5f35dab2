/**
 * A branch of a durable race may use a plain `Effect.sleep`, because the race records its winner. No timer in the store stands for
 * that sleep, so a suspension would take the branch out of the race. The run therefore stays in memory while it lasts.
 */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { withFiber } from "../../../../actor/internal/fiber.js"
import * as Clocks from "../../../../edition/Clocks.js"
import * as Fibers from "../../../../edition/Fibers.js"
import { WorkflowInstance } from "../../../../edition/Workflows.js"
import { isTestClock } from "../../../../time/Durations.js"
import { CurrentScene, type Run } from "./Run.js"

/** A race gives its branches a copy of the instance. */
const isInRace = (run: Run, context: Context.Context<never>): boolean => {
  const own = Option.getOrUndefined(Context.getOption(context, CurrentScene))?.within?.instance ?? run.setup.instance
  return Option.exists(Context.getOption(context, WorkflowInstance), (instance) => instance !== own)
}

const counted = (run: Run, sleep: Effect.Effect<void>): Effect.Effect<void> => {
  const add = (count: number) =>
    Effect.sync(() => {
      run.sleepsInRaces += count
      run.wake()
    })
  return withFiber((fiber) =>
    isInRace(run, Fibers.contextOf(fiber)) ? Effect.acquireUseRelease(add(1), () => sleep, () => add(-1)) : sleep
  )
}

/** Gives a body a Clock that counts those sleeps. */
export const countingSleeps = <A, E, R>(run: Run, body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.clockWith((clock) => {
    const own = Clocks.make(
      () => Clocks.timeOfDay(clock),
      () => Clocks.monotonic(clock),
      (duration) => Duration.isFinite(duration) ? counted(run, clock.sleep(duration)) : clock.sleep(duration)
    )
    return Effect.withClock(body, isTestClock(clock) ? Object.assign(own, { isManual: true }) : own)
  })
