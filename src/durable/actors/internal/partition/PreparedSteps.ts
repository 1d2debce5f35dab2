/** The actors of a partition whose last step is stored but not applied. Their mailboxes wait until it is applied or dropped. */
import type * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { PreparedStep } from "../rows/transactions.js"

export interface Prepared {
  readonly step: PreparedStep
  /** Returns a clause that says what the actor waits for. */
  readonly describe: () => string
}

export class PreparedSteps {
  private readonly all = new Map<string, Prepared>()
  private readonly inherited = new Set<string>()
  private onInheritedEnded: Microtask.Latch | undefined = undefined

  get(actorKey: string): Prepared | undefined {
    return this.all.size === 0 ? undefined : this.all.get(actorKey)
  }

  add(actorKey: string, prepared: Prepared, isInherited: boolean): void {
    this.all.set(actorKey, prepared)
    if (isInherited) this.inherited.add(actorKey)
  }

  delete(actorKey: string): void {
    this.all.delete(actorKey)
    if (this.inherited.delete(actorKey) && this.inherited.size === 0) this.onInheritedEnded?.openUnsafe()
  }

  /** Returns the wait for the steps that earlier owners have prepared, if any are left. Another release may have made their rows. */
  get inheritedEnd(): Effect.Effect<void> | undefined {
    return this.inherited.size === 0 ? undefined : (this.onInheritedEnded ??= new Microtask.Latch()).await
  }
}
