/**
 * Decides when a network begins to connect under its name. A connection replaces that of any other process with this name, and
 * only the endpoints can tell whether there is one. So the network waits for its first endpoint, and for each that asks for it.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../fibers/Microtask.js"
import type { NetworkService } from "../types.js"

/** A network connects without an endpoint if none joins in this time. */
const graceMillis = 1_000

/** Keeps a new network from connecting while an endpoint that may have to ask first is being prepared. */
export const beforeJoining = <A, E, R>(
  network: NetworkService,
  prepare: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.suspend(() => {
    const onEnd = network.expectEndpoint?.()
    return Effect.ensuring(prepare, Effect.sync(() => onEnd?.()))
  })

export class Admission {
  /** Once set, it stays. */
  isGranted = false
  private readonly latch = new Microtask.Latch()
  readonly granted: Effect.Effect<void> = this.latch.await
  private holders = 0
  /** The endpoints that may be about to join. */
  private expected = 0
  private hasJoined = false

  constructor() {
    this.expect()()
  }

  /** Starts the time for an endpoint to join anew when the result is called. */
  readonly expect = (): () => void => {
    this.expected++
    return () => void setTimeout(() => this.review(() => this.expected--), graceMillis).unref()
  }

  /** Call it for each endpoint that joins. One that leaves no longer holds the others back. */
  join(admitted: Effect.Effect<void> | undefined): Effect.Effect<void, never, Scope.Scope> {
    return Effect.suspend(() => {
      this.hasJoined = true
      this.holders++
      const end = Effect.sync(() => this.review(() => this.holders--))
      if (admitted === undefined) return end
      return Effect.asVoid(Microtask.forkScoped(Effect.ensuring(Effect.interruptible(admitted), end)))
    })
  }

  private review(change: () => void): void {
    change()
    if (this.holders > 0 || (!this.hasJoined && this.expected > 0)) return
    this.isGranted = true
    this.latch.openUnsafe()
  }
}
