/** Moves a TestClock for a node that runs on it. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { isDelivering } from "../../../../durable/actors/internal/calls/deliverWaiting.js"
import { DurableActors, type Node } from "../../../../durable/actors/internal/node.js"
import { onTestClock } from "../../../../durable/actors/internal/runtime/Mode.js"
import { CurrentOrigin } from "../../../../durable/actors/internal/step/Origin.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { settlingClock } from "../../../../fibers/testClock.js"
import * as Clocks from "../../../../time/Clocks.js"
import { grantedTurns, maxStops, nextTurn, pause, quietTurns } from "./Bench.js"
import { RealWork, serviceOf } from "./RealWork.js"

/** The real time that the work at one moment may take. */
const patienceMillis = 3_000

export const millisToAdvance = (duration: Duration.Input): Effect.Effect<number> =>
  clampedMillis(duration) < Infinity && !String(duration).startsWith("-")
    ? Effect.succeed(clampedMillis(duration))
    : Effect.die(new RangeError("`advance` needs a finite duration that is not negative"))

/** Waits until nothing is left to do at this time. Returns the time until the next reminder. */
const idle = Effect.fnUntraced(function*({ env, env: { tasks }, hosting }: Node, work: RealWork) {
  const began = performance.now()
  let [quiet, turns, rest] = [0, 0, 0]
  while (quiet < quietTurns) {
    const before = tasks.turns + work.count
    rest = hosting.named.reminders.tick() // by itself the node would look only at its next tick
    yield* nextTurn
    const hasWorked = rest <= 0 || tasks.turns + work.count !== before
    quiet = hasWorked || work.isPending || isDelivering(env) ? 0 : quiet + 1
    if (quiet === 0 && !hasWorked) yield* pause(1)
    if (quiet === 0 && ++turns > grantedTurns && performance.now() - began > patienceMillis) {
      const what = hasWorked ? "the actors are still busy" : "a promise or a callback has not ended"
      return yield* Effect.die(new Error(`${what} after ${patienceMillis} ms of real time`))
    }
  }
  return rest
})

export const advanceTestClock = (duration: Duration.Input): Effect.Effect<void, never, DurableActors> =>
  Effect.scoped(Effect.gen(function*() {
    const [millis, node, clock] = [yield* millisToAdvance(duration), yield* DurableActors, yield* settlingClock]
    const testClock = Clocks.asTestClock(clock)
    if (testClock === undefined || node.env.tasks.mode !== onTestClock) {
      return yield* Effect.die(new Error("`advance` needs a TestClock, for the test and for the layer of its node"))
    }
    // a fiber of the test that executes a workflow first computes its id, in a thread
    const work = new RealWork(
      (fiber, type) => type === "HASHREQUEST" || serviceOf(fiber, CurrentOrigin) !== undefined,
      constVoid
    )
    yield* Effect.acquireRelease(Effect.sync(() => work.hook.enable()), () => Effect.sync(() => work.hook.disable()))
    // oxlint-disable-next-line house/no-wall-clock -- only the test sets a TestClock
    let now = clock.currentTimeMillisUnsafe()
    const end = now + millis
    yield* testClock.setTime(now) // this ends the real timer with which it warns of a clock that nobody moves
    for (let stops = 0; stops < maxStops; stops++) {
      const rest = yield* idle(node, work)
      if (now >= end) return
      const sleeps = [...yield* testClock.sleeps].filter((due) => due > now)
      now = sleeps.reduce((first, due) => Math.min(first, due), Math.min(end, now + rest))
      yield* testClock.setTime(now)
    }
    return yield* Effect.die(new Error(`one \`advance\` has met ${maxStops} timers. Advance by less`))
  }))
