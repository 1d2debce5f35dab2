/**
 * Keeps the finalizers of a body from acting on a result that is not durable. One that is added while the body is ahead of its
 * history waits for the write. If the run ends without that write, the finalizer does not run: the next run adds its own.
 * That leaks what it would have released, so at this node the workflow then waits for each of its writes.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { workflowIn } from "../execution/data.js"
import { type Finalizer, intercept } from "../finalizers.js"
import { sceneOf, scopeOf } from "./Run.js"

const guarded = new WeakSet<Scope.Scope>()

/** Call it before each operation of a fiber whose run is ahead. Effect does not tell when it opens a Scope. */
export const guardScopeOf = (fiber: AnyFiber): void => {
  const scope = scopeOf(fiber)
  if (scope === undefined || guarded.has(scope)) return
  guarded.add(scope)
  const { state } = scope
  if (state._tag === "Closed") return
  if (state._tag === "Empty") return intercept(scope, afterWrite)
  // Effect makes the map for the second finalizer
  if (state.finalizers === undefined) Effect.runSync(Scope.addFinalizer(scope, Effect.void))
  const finalizers = state.finalizers!
  const set = finalizers.set.bind(finalizers)
  finalizers.set = (key, finalizer) => set(key, afterWrite(finalizer))
}

const afterWrite = (finalizer: Finalizer): Finalizer => {
  const fiber = Fiber.getCurrent()
  const run = fiber && sceneOf(fiber)?.run
  if (run === undefined || !run.setup.link.isAhead) return finalizer
  run.setup.engine.addsFinalizers.add(workflowIn(run.setup.actorId))

  let isDurable = false
  run.setup.link.whenDurable(() => {
    isDurable = true
  })
  return (exit) =>
    Effect.suspend(() => isDurable ? finalizer(exit) : Effect.flatMap(run.awaitDurable(), () => finalizer(exit)))
}
