/**
 * Ends the program whose release is refused. Otherwise its server would keep its port and fail every request.
 *
 * The layer cannot simply fail: the verdict needs the store, and the first members of a Raft cluster must start before it
 * has a majority. So the verdict comes after the layer is built, and ends the fiber that has built it.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../../fibers/Microtask.js"
import { makeEnd } from "../../../../fibers/programEnd.js"
import * as Durations from "../../../../time/Durations.js"
import type { IncompatibleActor } from "../errors.js"
import type { Node } from "../node.js"

/** The time in which a program can take the error from `DurableActors.ready`, or close the layer. */
const graceMillis = 1_000

export const endOnRefusal = (
  node: Node,
  explain: (error: IncompatibleActor) => IncompatibleActor
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const endProgram = yield* makeEnd(node.env.tasks.mode.crash)
    const end = (error: IncompatibleActor): void => {
      if (!node.refusal.isCaught()) endProgram(error)
    }
    const refused = Effect.tap(Effect.map(node.refusal.error, explain), () => Durations.sleep(graceMillis))
    yield* Microtask.forkScoped(Effect.interruptible(Effect.map(refused, end)))
  })
