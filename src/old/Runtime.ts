/** The context of a fiber has all that a Runtime of Effect 3 has. */
import * as Context from "effect/Context"

export { type Context as Runtime } from "effect/Context"
export { runForkWith as runFork, runSyncWith as runSync } from "effect/Effect"

/** The keys of what Effect 3 keeps apart from the services: its default services, and the FiberRefs. */
const settings =
  /^(synod\/FiberRef|effect\/(Clock|ConfigProvider|Console|ErrorReporter|Logger|Metric|Random|References|Scheduler|Supervisor|Tracer(?!\/ParentSpan)))\b/

/** Replaces the services, and keeps the clock, the scheduler, the loggers and similar settings. */
export const updateContext = <R, R2>(
  self: Context.Context<R>,
  update: (services: Context.Context<R>) => Context.Context<R2>
): Context.Context<R2> =>
  Context.merge(
    Context.makeUnsafe<never>(new Map([...self.mapUnsafe].filter(([key]) => settings.test(key)))),
    update(self)
  )
