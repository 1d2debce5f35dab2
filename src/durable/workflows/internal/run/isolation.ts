/**
 * Gives an activity a fiber and a Scope of its own, as `Workflow.intoResult` does. On Effect 3 that function costs more than a
 * small activity, so it only sees those that fail or have finalizers.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberRef from "effect/FiberRef"
import * as Scope from "effect/Scope"
import { type AnyFiber, closeEmpty, interruptAll, makeScope, withFiber } from "../../../../actor/internal/fiber.js"
import { closeIfEmpty } from "../../../../edition/Finalizers.js"
import { type Services, surrounded } from "../../../../edition/Surroundings.js"
import { Complete, type Instance, intoResult, type Result } from "../../../../edition/Workflows.js"
import type { AnyExit } from "../exits.js"

/** Returns the instance for an activity. `WorkflowInstance.initial` would run a fiber to make its Scope. */
export const instanceWithin = (outer: Instance): Instance => ({
  ...outer,
  scope: makeScope(),
  suspended: false,
  cause: undefined
})

const hasOtherFiberRefs = (child: AnyFiber, parent: AnyFiber): boolean => {
  for (const [ref, stack] of child.getFiberRefs().locals) {
    const alwaysDiffers = ref === FiberRef.currentContext || ref === FiberRef.currentRuntimeFlags
    if (!alwaysDiffers && stack[0][1] !== parent.getFiberRef(ref)) return true
  }
  return false
}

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
  withFiber((parent) => {
    const scope = makeScope()
    const conclude = (exit: AnyExit): Effect.Effect<Result> => {
      if (exit._tag === "Success" && closeEmpty(scope, exit) && closeIfEmpty(instance.scope, exit)) {
        return Effect.succeed(new Complete({ exit }))
      }
      const closing = intoResult(Effect.zipRight(Effect.addFinalizer((last) => Scope.close(scope, last)), exit))
      // `services` have the instance. On this fiber, a pending interruption would skip the finalizers
      const apart = Effect.forkDaemon(surrounded(closing, { services }) as Effect.Effect<Result>)
      return Effect.flatten(Effect.flatMap(apart, (fiber) => fiber.await))
    }
    const own = Effect.interruptible(surrounded(execute, { services: [...services, [Scope.Scope, scope]] }))
    // Effect 3 would pass an interruption on to a child at once
    return Effect.flatMap(Effect.forkDaemon(own), (child) => {
      const cutOff = (cause: Cause.Cause<never>) =>
        Effect.flatMap(interruptAll([child]), () => conclude(Exit.failCause(cause)))
      return Effect.matchCauseEffect(Effect.interruptible(child.await), {
        onFailure: (cause) =>
          Effect.matchCauseEffect(outlast(child) ?? Effect.failCause(cause), {
            onFailure: cutOff,
            onSuccess: conclude
          }),
        onSuccess: (exit) => {
          if (exit._tag === "Failure" || !hasOtherFiberRefs(child, parent)) return conclude(exit)
          const inherit = Effect.locally(child.inheritAll, FiberRef.currentContext, parent.currentContext)
          // a finalizer resets a scoped FiberRef only on the fiber that runs it
          const close = Effect.exit(Effect.zipRight(inherit, Scope.close(scope, exit)))
          return Effect.flatMap(close, (closed) => conclude(closed._tag === "Success" ? exit : closed))
        }
      })
    })
  })
