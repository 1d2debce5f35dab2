/** The admission of one stream of events, which lets its user continue after a reconnection. See `rechecks/admissions.ts`. */
import * as Effect from "effect/Effect"
import { type AnyFiber, ended } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Target } from "../../../actors/internal/calls/calls.js"
import type { Refused } from "../../../actors/internal/errors.js"
import { admit } from "../../../actors/internal/rechecks/calls.js"

/** How long an admission outlasts the time at which the next check of its stream is due. */
const graceMillis = 240_000

export class Lease {
  /** The number after which the user may read. It is undefined until the stream has begun, and with `eventsAfter`. */
  private limit: number | undefined = undefined
  /** Whether a check has succeeded since the last renewal began. */
  private isDue = false
  /** The renewal that runs. */
  private fiber: AnyFiber | undefined = undefined

  constructor(private readonly target: Target, private readonly user: string, private readonly recheckAfter: number) {}

  /** Returns the limit. `last` is the number of the actor's last event. */
  begin(last: number): Effect.Effect<number, Refused> {
    if (this.limit !== undefined) return Effect.succeed(this.limit)
    return Effect.map(this.admit(last), (limit) => this.limit = limit)
  }

  /** Call it after each successful check. It holds up neither events nor checks, and the next one makes up for a failure. */
  renew(): void {
    const { limit } = this
    this.isDue = true
    if (limit === undefined || this.fiber !== undefined) return
    this.isDue = false
    // it yields first, so that it cannot end before `fiber` is set
    this.fiber = this.target.node.env.tasks.run(Effect.andThen(Microtask.yieldNow, this.admit(limit)), () => {
      this.fiber = undefined
      if (this.isDue) this.renew()
    })
  }

  /** Waits for a renewal that runs, which would otherwise undo a dismissal. */
  stop(): Effect.Effect<void> {
    this.limit = undefined
    return this.fiber === undefined ? Effect.void : ended(this.fiber)
  }

  private admit(last: number): Effect.Effect<number, Refused> {
    return admit(this.target, this.user, last, this.recheckAfter + graceMillis)
  }
}
