/** The distances at which the check repeats code, to find out what it does with the time. */
const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]
export const yearMillis = 365 * day

/** This distance passes any limit that a program sets. */
export const farMillis = 10 * yearMillis

const steps = (from: number, to: number, next: (millis: number) => number): ReadonlyArray<number> =>
  from >= to ? [] : [Math.round(from), ...steps(next(from), to, next)]

/** A task that only stores the time does the same at these distances from the start. */
export const probeMillis = [-20 * yearMillis, 61_001, 4.6 * day, 20.5 * yearMillis]

/** From 100 ms to a year. */
export const coarseMillis = steps(100, yearMillis, (millis) => 1.5 * millis)

/** People write round durations, so one of these lies in almost each window, such as a grace period. */
export const denseMillis = [
  ...steps(10, 1_000, (millis) => 1.8 * millis),
  ...steps(1_001, 5 * minute, (millis) => 1.2 * millis),
  ...steps(5 * minute + 1, hour, (millis) => millis + (millis < 30 * minute ? minute : 5 * minute)),
  ...steps(
    hour + 1,
    2 * day,
    (millis) => millis + (millis < 4 * hour ? hour / 4 : millis < 25 * hour ? hour : 4 * hour)
  ),
  ...steps(2 * day + 1, 32 * day, (millis) => millis + day),
  ...steps(32 * day, 2 * yearMillis, (millis) => 1.2 * millis),
  ...steps(2 * yearMillis, farMillis + 1, (millis) => millis + yearMillis)
]

/** A deadline that is still ahead in production may be before the start of the clock, but it is after this. */
export const earlyTime = Date.UTC(2025, 0, 1)
