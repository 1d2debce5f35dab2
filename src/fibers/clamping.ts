/**
 * Durations as numbers that are never negative. A deadline that has passed gives a negative Duration, which timers,
 * limits and stored formats must read as 0.
 *
 * @internal
 */
import * as Duration from "effect/Duration"

export const clampedMillis = (duration: Duration.Input): number => Math.max(0, Duration.toMillis(duration))

export const clampedSeconds = (duration: Duration.Input): number => Math.max(0, Duration.toSeconds(duration))
