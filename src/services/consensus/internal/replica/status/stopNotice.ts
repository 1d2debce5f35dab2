/**
 * Lets the service above a replica say that it is stopping. Its stop may wait for the replica for some seconds. If the
 * whole cluster stops, the last node has no majority in that time, which is no reason for a warning.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export const StopNotice = Context.Reference("synod/internal/StopNotice", {
  defaultValue: (): () => boolean => () => false
})

/** The replicas of a service learn that its Scope closes before any finalizer of that service runs. */
export const announcingStop = <A, E, R>(start: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | Scope.Scope> =>
  Effect.suspend(() => {
    let isStopping = false
    return Effect.tap(
      Effect.provideService(start, StopNotice, () => isStopping),
      Effect.addFinalizer(() => Effect.sync(() => isStopping = true))
    )
  })
