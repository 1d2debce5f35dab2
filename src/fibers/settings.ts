/**
 * The settings of a fiber: the references in its Context, such as its clock, its scheduler and its loggers.
 *
 * @internal
 */
import * as Context from "effect/Context"

/** Makes a reference that `replaceServices` keeps. Each name must be unique. */
export const makeSetting = <A>(name: string, initial: A): Context.Reference<A> =>
  Context.Reference(`synod/setting/${name}`, { defaultValue: () => initial })

/** A Context holds settings and services alike, by their keys. */
const settingKeys =
  /^(synod\/setting|effect\/(Clock|ConfigProvider|Console|ErrorReporter|Logger|Metric|Random|References|Scheduler|Supervisor|Tracer(?!\/ParentSpan)))\b/

/** Returns these services with the settings of `self`. */
export const replaceServices = <R, R2>(self: Context.Context<R>, services: Context.Context<R2>): Context.Context<R2> =>
  Context.merge(
    Context.makeUnsafe<never>(new Map([...self.mapUnsafe].filter(([key]) => settingKeys.test(key)))),
    services
  )
