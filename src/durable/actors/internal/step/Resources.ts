/**
 * The Scopes of one actor. Each attempt of a handler has one. It is closed at once if the attempt fails, and otherwise when
 * the actor stops.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { closeEmpty, hasFinalizers } from "../../../../actor/internal/fiber.js"
import { safe } from "../../../../core/internal/safeText.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import type { Tasks } from "../runtime/Tasks.js"

/** An actor that keeps the resources of this many steps is logged. */
const manyScopes = 1_000

export class Resources {
  /** The Scope of the latest attempt. The next one uses it too if it is still empty. */
  private current: Scope.Closeable | undefined = undefined
  private ofWake: Scope.Closeable | undefined = undefined
  private kept: Array<Scope.Closeable> = []
  private pruneAt = 8

  /** `name` is that of the actor. */
  constructor(private readonly tasks: Tasks, private readonly name: string) {}

  private closeAll(
    scopes: ReadonlyArray<Scope.Closeable>,
    exit: Exit.Exit<unknown, unknown>
  ): Effect.Effect<void> {
    const log = (cause: Cause.Cause<unknown>) =>
      ObservedLog.warning(`durable actors: a finalizer of ${safe(this.name)} has crashed`, cause)
    return Effect.uninterruptible(
      Effect.forEach(scopes, (scope) => Effect.catchCause(Scope.close(scope, exit), log), { discard: true })
    )
  }

  private keep(scope: Scope.Closeable): void {
    if (this.kept.push(scope) < this.pruneAt) return
    this.kept = this.kept.filter(hasFinalizers)
    this.pruneAt = Math.max(8, 2 * this.kept.length)
    if (this.kept.length < manyScopes) return
    this.tasks.log(
      `${this.name} keeps the resources of ${this.kept.length} steps until it sleeps; use Effect.scoped in its handlers`
    )
  }

  /** Returns the Scope for an attempt. */
  open(): Scope.Closeable {
    const { current } = this
    if (current !== undefined && !hasFinalizers(current)) return current
    if (current !== undefined) this.keep(current)
    return this.current = Scope.makeUnsafe()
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
    return this.closeAll([current], Exit.fail("the step has failed"))
  }

  get hasFinalizers(): boolean {
    return [this.current, ...this.kept, this.ofWake].some((scope) => scope !== undefined && hasFinalizers(scope))
  }

  /** Closes all Scopes, the latest first. Returns what is left to do for that. */
  close(): Effect.Effect<void> | undefined {
    const all = [this.current, ...this.kept.toReversed(), this.ofWake].filter((scope) => scope !== undefined)
    const left = all.filter((scope) => !closeEmpty(scope, Exit.void))
    return left.length === 0 ? undefined : this.closeAll(left, Exit.void)
  }
}
