import * as Duration from "effect/Duration"
import type * as Option from "effect/Option"

export * from "effect/Duration"
export { type Input as DurationInput } from "effect/Duration"

// Effect 3 has no negative durations: they count as 0.

export const toMillis = (self: Duration.Input): number => Math.max(0, Duration.toMillis(self))

export const toSeconds = (self: Duration.Input): number => Math.max(0, Duration.toSeconds(self))

export const decodeUnknown = (input: unknown): Option.Option<Duration.Duration> =>
  Duration.fromInput(input as Duration.Input) // it refuses other values
