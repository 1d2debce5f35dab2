/**
 * Notices that the handler of a view waits for anything but the rows of its own actor. What it has waited for, such as a
 * database, can change without a step, so its watchers need it polled.
 *
 * A fork counts as a wait too, which costs at most a needless poll.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { withFiber } from "../../../../actor/internal/fiber.js"
import { surrounded } from "../../../../fibers/Surroundings.js"

class CurrentWaits extends Context.Service<CurrentWaits, ViewWaits>()("synod/DurableActors/ViewWaits") {}

export class ViewWaits {
  hasWaited = false
  /** The fibers that wait for rows. */
  readonly reading = new Set<unknown>()

  watch<A, E>(handler: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const onResume = (fiber: unknown): void => {
      this.hasWaited ||= !this.reading.has(fiber)
    }
    return surrounded(handler, { services: [[CurrentWaits, this]], onResume })
  }
}

/** Marks a wait for the rows of the actor. */
export const forOwnRows = <A>(wait: Effect.Effect<A>): Effect.Effect<A> =>
  withFiber((fiber) => {
    const waits = Option.getOrUndefined(Context.getOption(fiber.context, CurrentWaits))
    if (waits === undefined) return wait
    waits.reading.add(fiber)
    return Effect.ensuring(wait, Effect.sync(() => waits.reading.delete(fiber)))
  })
