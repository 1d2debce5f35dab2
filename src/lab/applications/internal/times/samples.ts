/** The distances at which the check repeats code, to find out what it does with the time. */
const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]
export const yearMillis = 365 * day

/** This distance passes any limit that a program sets. */
export const farMillis = 10 * yearMillis

const steps = (from: number, to: number, next: (millis: number) => number): ReadonlyArray<number> =>
  from >= to ? [] : [Math.round(from), ...steps(next(from), to, next)]

/** A task that only stores the time does the same at these distances from the start. */
export const probeMillis = [-20 * yearMillis, 61_001, 4.6 * day, 20.5 * yearMillis]

/** A short window often begins or ends at one of these. */
const usualMillis = [30_000, minute, 5 * minute, 10 * minute, 15 * minute, 30 * minute, hour, 2 * hour, 12 * hour]
  .concat([1, 2, 3, 7, 14, 30, 90, 365].map((days) => days * day))

/** From 100 ms to a year. */
export const coarseMillis = steps(100, yearMillis, (millis) => 1.5 * millis)

/** People write round durations, so the last millisecond of one lies in almost each window, such as a grace period. */
export const denseMillis = [
  ...[
    ...steps(10, 1_000, (millis) => 1.8 * millis),
    ...steps(1_000, 5 * minute, (millis) => 1.25 * millis),
    ...steps(5 * minute, hour, (millis) => millis + (millis < 30 * minute ? minute : 5 * minute)),
    ...steps(hour, 4 * hour, (millis) => millis + hour / 4),
    ...steps(4 * hour, 2 * day, (millis) => millis + (millis < 28 * hour ? hour : 4 * hour)),
    ...steps(2 * day, 63 * day, (millis) => millis + day),
    ...steps(63 * day, farMillis, (millis) => 1.2 * millis),
    ...usualMillis
  ].map((millis) => millis - 1),
  ...usualMillis.map((millis) => millis + 1),
  farMillis
]

/** Returns the distances to try on each side of a deadline that is this far away. */
export const aroundDeadline = (millis: number): ReadonlyArray<number> => [
  ...coarseMillis.filter((one) => one < millis),
  ...millis < day ? [] : steps(day - 1, 31 * day, (one) => one + day)
]

/** The jumps of a task that computes with the time, unless the user has listed some. They can only find violations. */
export const ladderMillis = [1_000, minute, hour, day, 5 * day, 28 * day]

/** Returns the last millisecond of a day, which is also that of a second, a minute and an hour. */
export const endOfDay = (time: number): number => (Math.floor(time / day) + 1) * day - 1

/** A deadline that is still ahead in production may be before the start of the clock, but it is after this. */
export const earlyTime = Date.UTC(2025, 0, 1)
