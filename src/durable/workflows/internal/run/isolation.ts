/** Gives an activity a fiber and a Scope of its own. Both have ended when its result is returned. */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import { type AnyFiber, closeEmpty } from "../../../../actor/internal/fiber.js"
import { type Services, surrounded } from "../../../../fibers/Surroundings.js"
import { Complete, type Instance, intoResult, type Result } from "../effectWorkflows.js"
import type { AnyExit } from "../exits.js"
import { closeIfEmpty } from "../finalizers.js"

/** Returns the instance for an activity. `WorkflowInstance.initial` would run a fiber to make its Scope. */
export const instanceWithin = (outer: Instance, executionId: string): Instance => ({
  ...outer,
  executionId,
  scope: Scope.makeUnsafe(),
  suspended: false,
  abandoned: false,
  failed: false,
  cause: undefined,
  awaitedDeferreds: new Map(),
  completedDeferreds: new Set()
})

const atOnce = { startImmediately: true }

/**
 * Run it in an uninterruptible region. An interruption of the running fiber still reaches `execute`, unless `outlast` returns a wait
 * for its end.
 */
export const isolated = (
  execute: Effect.Effect<unknown, unknown>,
  instance: Instance,
  services: Services,
  outlast: (child: AnyFiber) => Effect.Effect<AnyExit> | undefined
): Effect.Effect<Result> =>
  Effect.suspend(() => {
    const scope = Scope.makeUnsafe()
    const conclude = (exit: AnyExit): Effect.Effect<Result> => {
      if (exit._tag === "Success" && closeEmpty(scope, exit) && closeIfEmpty(instance.scope, exit)) {
        return Effect.succeed(new Complete({ exit }))
      }
      const closing = intoResult(Effect.andThen(Effect.addFinalizer((last) => Scope.close(scope, last)), exit))
      // `services` have the instance. On this fiber, a pending interruption would skip the finalizers
      // oxlint-disable-next-line house/use-fibers -- it starts at once
      const apart = Effect.forkDetach(surrounded(closing, { services }) as Effect.Effect<Result>, atOnce)
      return Effect.flatMap(apart, Fiber.join)
    }
    // oxlint-disable-next-line house/use-fibers -- it starts at once
    const fork = Effect.forkChild(surrounded(execute, { services: [...services, [Scope.Scope, scope]] }), atOnce)
    return Effect.flatMap(fork, (child) => {
      const cutOff = (cause: Cause.Cause<never>) =>
        Effect.flatMap(Fiber.interrupt(child), () => conclude(Exit.failCause(cause)))
      return Effect.matchCauseEffect(Effect.interruptible(Fiber.await(child)), {
        onFailure: (cause) =>
          Effect.matchCauseEffect(outlast(child) ?? Effect.failCause(cause), {
            onFailure: cutOff,
            onSuccess: conclude
          }),
        onSuccess: conclude
      })
    })
  })
