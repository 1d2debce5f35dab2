/**
 * The actor system of one node as a service, without a network.
 *
 * @internal
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import type { ActorSystemService, LocalOptions } from "../ActorSystem.js"
import { Dispatcher } from "../Dispatcher.js"
import { type FiberClass, fiberClass, type LifeFiber } from "./fiber.js"
import { spawnGroup } from "./GroupLifecycle.js"
import { millisOf } from "./SelfImpl.js"
import { SystemImpl } from "./SystemImpl.js"

/** Starts the system. Closing the Scope stops all actors. Throws a `RangeError` immediately for an invalid node id. */
export const makeLocal = (options: LocalOptions): Effect.Effect<ActorSystemService, never, Scope.Scope> => {
  const node = NodeId.make(options.node ?? "local")
  return Effect.gen(function*() {
    const clock = yield* Clock.clockWith(Effect.succeed)
    const turns = yield* Dispatcher
    const refs = yield* Effect.getFiberRefs
    const fibers = yield* Effect.withFiberRuntime<FiberClass>((fiber) => Effect.succeed(fiberClass(fiber as LifeFiber)))
    const system = new SystemImpl(node, clock, refs, fibers, turns, options.tracing === true)
    const shutdown = options.shutdown === undefined ? undefined : millisOf(options.shutdown, 0)
    const within = options.within === undefined ? undefined : millisOf(options.within, 0)
    yield* Effect.addFinalizer(() => system.close(shutdown, within))
    return {
      node: system.node,
      spawn: (behavior, spawnOptions) => system.spawn(undefined, behavior, spawnOptions),
      spawnGroup: (group, groupOptions) => spawnGroup(system, group, groupOptions?.name),
      stop: (ref, stopOptions) =>
        system.stop(ref, stopOptions?.within === undefined ? undefined : millisOf(stopOptions.within, 0)),
      await: (ref) => system.await(ref),
      deadLetters: system.letters.stream,
      events: system.lives.stream,
      stats: Effect.sync(() => ({ ...system.counters, ready: system.dispatch.length })),
      tree: Effect.sync(() => system.roots.describe()),
      receptionist: system.receptionist,
      refAt: system.refAt
    }
  })
}
