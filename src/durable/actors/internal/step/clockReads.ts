/** Notices that a view reads the time. Such a view changes without any step, so its watchers need it polled. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Clocks from "../../../../time/Clocks.js"

const usesDate = new WeakMap<object, boolean>()

/** A library must not replace the global `Date` of its application, so only the source of the handler can show its use. */
export const readsDate = (handler: object): boolean =>
  usesDate.get(handler) ??
    usesDate.set(handler, /\bDate\.now\b|\bnew Date\b(?!\([^)])/.test(String(handler))).get(handler)!

/** Logs and spans read the Clock without an Effect, and so do not count. */
export const onClockRead = <A, E>(handler: Effect.Effect<A, E>, onRead: () => void): Effect.Effect<A, E> =>
  Effect.clockWith((clock) => {
    const watched: Clock.Clock = {
      ...Clocks.make(
        () => clock.currentTimeMillisUnsafe(),
        () => clock.monotonicTimeNanosUnsafe(),
        (time) => clock.sleep(time)
      ),
      currentTimeMillis: Effect.andThen(Effect.sync(onRead), clock.currentTimeMillis),
      currentTimeNanos: Effect.andThen(Effect.sync(onRead), clock.currentTimeNanos)
    }
    return Effect.provideService(handler, Clock.Clock, watched)
  })
