/** The rate limiter of Effect on a store, with the turns of activities. */
/* oxlint-disable house/use-fibers -- a store gets the durations as Effect has given them */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { make, RateLimiter, RateLimiterStore } from "effect/persistence/RateLimiter"
import * as DurableClock from "effect/workflow/DurableClock"

export type Services = RateLimiter | RateLimiterStore

/** One of the turns that a `consume` with a delay takes. The store gives it the answer as it was, and notes its time and its age. */
interface Turn {
  readonly round: number
  at: number
  age: number
}

export const CurrentTurn = Context.Reference<Turn | undefined>("synod/ActorRateLimits/Turn", {
  defaultValue: () => undefined
})

/** A turn outlasts a short window by this time, which doubles with each lost turn. So a slow host still gets its work done. */
const minTurnMillis = 1_000

/**
 * An activity that begins again keeps its turn, unless that is a whole window past: all turns of an outage would come at once. It then
 * takes a new one, and waits here, because its own sleep has ended and would not wait again.
 */
const inTurn = (limiter: RateLimiter): RateLimiter["consume"] =>
  Effect.fnUntraced(function*(options) {
    if (options.onExceeded !== "delay") return yield* limiter.consume(options)
    const window = Duration.toMillis(Duration.fromInputUnsafe(options.window))
    for (let round = 0;; round++) {
      const turn = { round, at: 0, age: 0 }
      const result = yield* Effect.provideService(limiter.consume(options), CurrentTurn, turn)
      const left = Duration.toMillis(result.delay) - turn.age
      if (-left >= Math.max(window, minTurnMillis * 2 ** round)) continue
      const delay = Duration.millis(Math.max(0, left))
      const resetAfter = Duration.millis(Math.max(0, Duration.toMillis(result.resetAfter) - turn.age))
      if (round === 0) return { ...result, delay, resetAfter }
      // only the answers of an activity have an age, so the services of its workflow are here
      yield* DurableClock.sleep({ name: `turn of ${turn.at}`, duration: delay, inMemoryThreshold: 1 }) as Effect.Effect<
        void
      >
      return { ...result, delay: Duration.zero, resetAfter: Duration.subtract(resetAfter, delay) }
    }
  })

export const servicesOf = (store: RateLimiterStore["Service"]): Context.Context<Services> => {
  const limiter = Effect.runSync(Effect.provideService(make, RateLimiterStore, store))
  return Context.add(Context.make(RateLimiterStore, store), RateLimiter, { ...limiter, consume: inTurn(limiter) })
}
