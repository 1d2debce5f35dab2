/**
 * The actor system of one node as a service, without a network.
 *
 * @internal
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import * as Requests from "../../fibers/Requests.js"
import { settlingClock } from "../../fibers/testClock.js"
import { Dispatcher } from "../Dispatcher.js"
import { waitingIn } from "./Capacity.js"
import type { Cell } from "./Cell.js"
import type { Children } from "./Children.js"
import { type AnyFiber, type FiberClass, fiberClass } from "./fiber.js"
import { millisOf } from "./SelfImpl.js"
import { spawnTree } from "./spawnTree.js"
import { BUSY, CLOSED, GATED, IDLE } from "./Status.js"
import { SystemImpl } from "./SystemImpl.js"
import type { ActorSystemService, TreeNode } from "./types.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface LocalOptions {
  /** Defaults to "local". */
  readonly node?: string | undefined
  /**
   * How long closing the layer waits for the handlers of all actors. No actor gets more than its own `shutdown`.
   * Defaults to the longest `shutdown` of the top-level actors.
   */
  readonly shutdown?: Duration.Input | undefined
  /**
   * Limits the time for closing the layer, finalizers included. After it, the remaining actors are interrupted and
   * abandoned with a warning, and asks to them fail. Defaults to the sum of the actors' own deadlines.
   */
  readonly within?: Duration.Input | undefined
  /**
   * Whether messages propagate trace spans. The handler of a message that was sent inside a sampled span runs in a
   * child span, and so do the handlers of the messages that it sends. Other messages create no span, but an unsampled
   * span stays the parent of their handlers. Defaults to false, which costs nothing.
   */
  readonly tracing?: boolean | undefined
}

/** Starts the system. Closing the Scope stops all actors. Throws a `RangeError` immediately for an invalid node id. */
export const makeLocal = (options: LocalOptions): Effect.Effect<ActorSystemService, never, Scope.Scope> => {
  const node = NodeId.make(options.node ?? "local")
  return Effect.gen(function*() {
    const clock = yield* settlingClock
    const turns = yield* Dispatcher
    const refs = Requests.strip(yield* Effect.context<never>())
    const fibers = yield* Effect.withFiber<FiberClass>((fiber) => Effect.succeed(fiberClass(fiber as AnyFiber)))
    const system = new SystemImpl(node, clock, refs, fibers, turns, options.tracing === true)
    const shutdown = options.shutdown === undefined ? undefined : millisOf(options.shutdown, 0)
    const within = options.within === undefined ? undefined : millisOf(options.within, 0)
    yield* Effect.addFinalizer(() => system.close(shutdown, within))
    return {
      node: system.node,
      spawn: (behavior, spawnOptions) => system.spawn(undefined, behavior, spawnOptions),
      spawnGroup: (group, groupOptions) => spawnTree(system, group, groupOptions?.name),
      stop: (ref, stopOptions) =>
        system.stop(ref, stopOptions?.within === undefined ? undefined : millisOf(stopOptions.within, 0)),
      await: (ref) => system.await(ref),
      deadLetters: system.deadLetters.stream,
      events: system.events.stream,
      stats: Effect.sync(() => ({ ...system.counters, ready: system.dispatch.length })),
      tree: Effect.sync(() => describe(system.roots)),
      receptionist: system.receptionist,
      refAt: system.refAt
    }
  })
}

/** Returns a snapshot of these actors and their descendants. */
const describe = (cells: Children<Cell> | undefined): Array<TreeNode> =>
  (cells?.inStartOrder() ?? []).map((cell) => ({
    address: cell.address,
    life: cell.instance,
    does: activityOf(cell),
    waiting: waitingIn(cell),
    children: describe(cell.children)
  }))

const activityOf = ({ status, stopRequested }: Cell): TreeNode["does"] => {
  if (stopRequested || status === CLOSED) return "stopping"
  if (status === IDLE) return "waiting"
  if (status === BUSY) return "working"
  return status === GATED ? "restarting" : "ready"
}
