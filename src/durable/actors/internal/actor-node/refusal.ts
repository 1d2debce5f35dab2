/**
 * Ends the program whose release is refused. Otherwise its server would keep its port and fail every request.
 *
 * The layer cannot simply fail: the verdict needs the store, and the first members of a Raft cluster must start before it
 * has a majority. So the verdict comes after the layer is built, and ends the fiber that has built it.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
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
    const builder = Fiber.getCurrent()!
    let cause: IncompatibleActor | undefined
    // Effect can only interrupt another fiber, and that alone would give the exit status 0
    yield* Effect.addFinalizer(() => Effect.suspend(() => cause === undefined ? Effect.void : Effect.die(cause)))
    const end = (error: IncompatibleActor): void => {
      if (node.refusal.isCaught()) return
      if (builder.pollUnsafe() === undefined) {
        cause = error
        return interrupt(builder)
      }
      // `Layer.merge` and `ManagedRuntime` build in a fiber that ends, and nothing leads from it to the program. Like an
      // error of a socket that has no listener, the refusal then becomes an uncaught exception.
      node.env.tasks.mode.crash(error)
    }
    const refused = Effect.tap(Effect.map(node.refusal.error, explain), () => Durations.sleep(graceMillis))
    yield* Microtask.forkScoped(Effect.interruptible(Effect.map(refused, end)))
  })
