/**
 * Handles the deadlines and retries of a client while a request waits.
 *
 * @internal
 */
import * as Effect from "effect/Effect"

/** The interval of the checks, in milliseconds. */
const tickMillis = 20

/** Wakes the ticker when a request waits. */
export class Alarm {
  private isSet = false
  private onRing: (() => void) | undefined

  ring(): void {
    if (this.isSet) return
    this.isSet = true
    this.onRing?.()
  }

  readonly wait: Effect.Effect<void> = Effect.async<void>((resume) => {
    if (this.isSet) return resume(Effect.void)
    this.onRing = () => {
      this.onRing = undefined
      resume(Effect.void)
    }
  })

  clear(): void {
    this.isSet = false
  }
}

export const ticking = (alarm: Alarm, client: { readonly size: number; tick(): void }): Effect.Effect<never> => {
  const round: Effect.Effect<void> = Effect.suspend(() => {
    client.tick()
    if (client.size > 0) return Effect.zipRight(Effect.sleep(tickMillis), round)
    alarm.clear()
    return Effect.void
  })
  return Effect.forever(Effect.zipRight(alarm.wait, Effect.zipRight(Effect.sleep(tickMillis), round)))
}
