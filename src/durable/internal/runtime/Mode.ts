/** What differs between production, a test on a TestClock and a model check. Features call this, and never ask where they run. */
import * as Effect from "effect/Effect"

export interface Mode {
  /** Returns how long to wait for something that may still happen by itself. A check has seen all that happens, and gives 0. */
  readonly patience: (millis: number) => number
  /** Returns a value that only operators read, such as a report. A check leaves it out, because it would tell equal states apart. */
  readonly forOperators: <A>(value: A) => A | undefined
  /** If it is set, it replaces a yield. It continues when no other fiber of the task is ready, and no promise has a reaction left. */
  readonly settled: Effect.Effect<void> | undefined
  /** A check ends the task as unexplored, for this reason, if it sleeps or waits for anything but events. */
  readonly requireRest: (reason: string) => Effect.Effect<void>
}

export const production: Mode = {
  patience: (millis) => millis,
  forOperators: (value) => value,
  settled: undefined,
  requireRest: () => Effect.void
}
