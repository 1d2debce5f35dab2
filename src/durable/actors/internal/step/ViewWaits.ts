/**
 * Notices that the handler of a view reads the Clock, or waits for anything but the rows of its own actor, such as a database.
 * Such a view changes without a step, so gateways repeat it more often. A fork counts as a wait too.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { serviceOf, withFiber } from "../../../../actor/internal/fiber.js"
import { surrounded } from "../../../../fibers/Surroundings.js"
import * as Clocks from "../../../../time/Clocks.js"

class CurrentWaits extends Context.Service<CurrentWaits, ViewWaits>()("synod/DurableActors/ViewWaits") {}

export class ViewWaits {
  looksOutside = false
  /** The fibers that wait for rows. */
  readonly reading = new Set<unknown>()

  watch<A, E>(handler: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const onResume = (fiber: unknown): void => {
      this.looksOutside ||= !this.reading.has(fiber)
    }
    const timed = Effect.clockWith((clock) => Effect.provideService(handler, Clock.Clock, this.watched(clock)))
    return surrounded(timed, { services: [[CurrentWaits, this]], onResume })
  }

  /** Logs and spans read the Clock without an Effect, and so do not count. */
  private watched(clock: Clock.Clock): Clock.Clock {
    const onRead = Effect.sync(() => this.looksOutside = true)
    return {
      ...Clocks.make(
        () => clock.currentTimeMillisUnsafe(),
        () => clock.monotonicTimeNanosUnsafe(),
        (time) => clock.sleep(time)
      ),
      currentTimeMillis: Effect.andThen(onRead, clock.currentTimeMillis),
      currentTimeNanos: Effect.andThen(onRead, clock.currentTimeNanos)
    }
  }
}

/** Marks a wait for the rows of the actor. */
export const forOwnRows = <A>(wait: Effect.Effect<A>): Effect.Effect<A> =>
  withFiber((fiber) => {
    const waits = serviceOf(fiber, CurrentWaits)
    if (waits === undefined) return wait
    waits.reading.add(fiber)
    return Effect.ensuring(wait, Effect.sync(() => waits.reading.delete(fiber)))
  })
