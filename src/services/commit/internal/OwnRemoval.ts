/**
 * A node that was removed from its cluster reaches neither the log of decisions nor the replicated participants. Its callers
 * must not wait for those. The members end its transactions.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"

export class OwnRemoval {
  isRemoved = false
  readonly listeners = new Set<() => void>()
  private wasMember = false

  readonly wait: Effect.Effect<void> = Microtask.callback((resume) => {
    const listener = (): void => resume(Effect.void)
    if (this.isRemoved) return listener()
    this.listeners.add(listener)
    return Effect.sync(() => this.listeners.delete(listener))
  })

  follow(isMember: boolean): void {
    this.wasMember ||= isMember
    this.isRemoved = this.wasMember && !isMember
    if (!this.isRemoved) return
    for (const listener of this.listeners) listener()
    this.listeners.clear()
  }
}
