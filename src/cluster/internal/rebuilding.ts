/**
 * Runs a service that keeps nothing which it cannot compute again. Each list of members gets an instance of its own, and
 * the calls that a change interrupts begin again on the next one.
 */
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import * as Scope from "effect/Scope"
import type { NodeId } from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import { interrupt } from "../../fibers/resumption.js"
import { areSame } from "../../services/consensus/internal/replica/members/nodeDeclaration.js"
import type { Use } from "../../services/internal/types.js"
import type { Membership } from "./membership.js"

interface Instance<S> {
  readonly members: ReadonlyArray<NodeId>
  readonly service: S
  /** It has the calls too, so they end before the service does. */
  readonly scope: Scope.Closeable
  /** Set while the instance is being replaced. It completes when that has succeeded or failed. */
  replacement: Deferred.Deferred<void> | undefined
  isClosing: boolean
}

/** If a later start fails, `onFailure` gets its cause, and the closed instance refuses all further calls. */
export const rebuilding = <S, E, R>(
  self: NodeId,
  membership: Membership,
  start: (members: ReadonlyArray<NodeId>) => Effect.Effect<S, E, R>,
  onFailure: (cause: Cause.Cause<E>) => Effect.Effect<void>
): Effect.Effect<Use<S>, E, R | Scope.Scope> =>
  Effect.gen(function*() {
    const instances = yield* Scope.fork(yield* Effect.scope, "sequential")
    // a node that is joining is not yet among the members that it knows
    const wanted = () => [...new Set([...membership.present, self])].sort()
    const open = Effect.gen(function*() {
      const [members, scope] = [wanted(), yield* Scope.fork(instances, "sequential")]
      const service = yield* Effect.onError(Scope.provide(start(members), scope), () => Scope.close(scope, Exit.void))
      const instance: Instance<S> = { members, service, scope, replacement: undefined, isClosing: false }
      return instance
    })
    let present = yield* open
    yield* Effect.addFinalizer(() => Effect.sync(() => void (present.isClosing = true)))
    const replace = Effect.gen(function*() {
      if (areSame(present.members, wanted())) return
      const [former, replacement] = [present, yield* Deferred.make<void>()]
      yield* Effect.suspend(() => {
        former.replacement = replacement
        former.isClosing = true
        return Effect.uninterruptible(Scope.close(former.scope, Exit.void))
      }).pipe(
        Effect.andThen(Effect.map(open, (next) => void (present = next))),
        Effect.ensuring(Deferred.succeed(replacement, undefined))
      )
    })
    const changes = yield* Microtask.queue<void>({ capacity: 1, strategy: "sliding" })
    yield* membership.follow(() => Effect.sync(() => void Queue.offerUnsafe(changes, undefined)))
    yield* Microtask.forever(Effect.andThen(Queue.take(changes), replace)).pipe(
      Effect.catchCause((cause) => Cause.hasInterruptsOnly(cause) ? Effect.void : onFailure(cause)),
      Effect.interruptible,
      Microtask.forkScoped
    )
    return useOf(() => present)
  })

const useOf = <S>(present: () => Instance<S>): Use<S> => (call) =>
  Effect.gen(function*() {
    for (;;) {
      const instance = present()
      if (!instance.isClosing) {
        const exit = yield* Effect.acquireUseRelease(
          Microtask.forkIn(Effect.interruptible(call(instance.service)), instance.scope),
          (fiber) => Microtask.awaitFiber(fiber),
          (fiber) => Effect.andThen(Effect.sync(() => interrupt(fiber)), Microtask.awaitFiber(fiber))
        )
        if (Exit.isSuccess(exit) || !instance.isClosing) return yield* exit
      }
      if (instance.replacement !== undefined) yield* Microtask.awaitDeferred(instance.replacement)
      // the node stops, or has failed to start the service again
      if (present() === instance) return yield* call(instance.service)
    }
  })
