/** Lets `Date` show the time of a test to its own code. Other tests may run beside it. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import { createHook, executionAsyncResource } from "node:async_hooks"
import type { Tasks } from "../../../../durable/actors/internal/runtime/Tasks.js"
import * as Globals from "../Globals.js"
import type { ManualClock } from "./ManualClock.js"
import { once, serviceOf } from "./RealWork.js"

export class DateClock extends Context.Service<DateClock, ManualClock>()("synod/DurableActorTest/DateClock") {}

/** A node calls its handlers outside of fibers too. */
let running: ManualClock | undefined

/** For the clock of each running test: the promises, timers and requests that its code has made. */
const resources = new Map<ManualClock, WeakSet<object>>()

const clockHere = (): ManualClock | undefined => {
  const fiber = Fiber.getCurrent()
  // the fibers of all tests share the callbacks of one scheduler
  if (fiber !== undefined) return serviceOf(fiber, DateClock) ?? running
  return running ?? [...resources].find(([, own]) => own.has(executionAsyncResource()))?.[0]
}

const read = (): number | undefined => {
  const clock = clockHere()
  return clock && Math.floor(clock.now)
}

const borrow = (clock: ManualClock): () => void => {
  const own = new WeakSet<object>()
  const giveBack = Globals.borrowDate()
  const hook = createHook({
    init: (_id, type, _trigger, resource) => {
      if ((once.test(type) || type === "TickObject" || type === "Microtask") && clockHere() === clock) own.add(resource)
    }
  }).enable()
  resources.set(clock, own)
  return () => {
    resources.delete(clock)
    hook.disable()
    giveBack()
  }
}

/** `Date` then follows the clock in these tasks, in the fibers that have it as their `DateClock`, and in their callbacks. */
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
  return Effect.acquireRelease(Effect.sync(() => borrow(clock)), (giveBack) => Effect.sync(giveBack))
}
