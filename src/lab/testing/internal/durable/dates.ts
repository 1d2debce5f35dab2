/** Lets `Date` show the time of a test to its own code. Other tests may run beside it. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Tasks } from "../../../../durable/internal/runtime/Tasks.js"
import * as Fibers from "../../../../edition/Fibers.js"
import * as Globals from "../Globals.js"
import type { ManualClock } from "./ManualClock.js"
import { serviceOf } from "./RealWork.js"

export class DateClock extends Context.Tag("synod/DurableActorTest/DateClock")<DateClock, ManualClock>() {}

/** A node calls its handlers outside of fibers too. */
let running: ManualClock | undefined

const read = (): number | undefined => {
  const fiber = Fibers.current()
  const clock = (fiber && serviceOf(fiber, DateClock)) ?? running
  return clock && Math.floor(clock.now)
}

/** `Date` then follows the clock in these tasks, and in the fibers that have it as their `DateClock`. */
export const showInDate = (clock: ManualClock, tasks: Tasks): Effect.Effect<unknown, never, Scope.Scope> => {
  const guard = tasks.guard.bind(tasks)
  Globals.testTime.read = read
  tasks.guard = (...args) => {
    const before = running
    running = clock
    try {
      return guard(...args)
    } finally {
      running = before
    }
  }
  return Effect.acquireRelease(Effect.sync(Globals.borrowDate), (giveBack) => Effect.sync(giveBack))
}
