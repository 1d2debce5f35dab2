/**
 * The Scopes of one actor. Each attempt of a handler has one. It is closed at once if the attempt fails, and otherwise when
 * the actor stops.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { closeEmpty, hasFinalizers, makeScope } from "../../../actor/internal/fiber.js"

const closeAll = (
  scopes: ReadonlyArray<Scope.CloseableScope>,
  exit: Exit.Exit<unknown, unknown>
): Effect.Effect<void> =>
  Effect.uninterruptible(
    Effect.forEach(scopes, (scope) => Effect.catchAllCause(Scope.close(scope, exit), Effect.logWarning), {
      discard: true
    })
  )

export class Resources {
  /** The Scope of the latest attempt. The next one uses it too if it is still empty. */
  private current: Scope.CloseableScope | undefined = undefined
  private ofWake: Scope.CloseableScope | undefined = undefined
  private kept: ReadonlyArray<Scope.CloseableScope> = []

  /** Returns the Scope for an attempt. */
  open(): Scope.CloseableScope {
    const { current } = this
    if (current !== undefined && !hasFinalizers(current)) return current
    if (current !== undefined) this.kept = [current, ...this.kept.filter(hasFinalizers)]
    return this.current = makeScope()
  }

  /** Keeps the Scope of `onWake` also while it is empty, because a program may add to it later. */
  keepForWake(): void {
    this.ofWake = this.current
    this.current = undefined
  }

  /** Returns what is left to do for an attempt that has failed. One that may still run keeps no Scope. */
  discard(isAbandoned: boolean): Effect.Effect<void> | undefined {
    const { current } = this
    if (current === undefined || !(isAbandoned || hasFinalizers(current))) return undefined
    this.current = undefined
    return closeAll([current], Exit.fail("the step has failed"))
  }

  /** Closes all Scopes, the latest first. Returns what is left to do for that. */
  close(): Effect.Effect<void> | undefined {
    const all = [this.current, ...this.kept, this.ofWake].filter((scope) => scope !== undefined)
    const left = all.filter((scope) => !closeEmpty(scope, Exit.void))
    return left.length === 0 ? undefined : closeAll(left, Exit.void)
  }
}
