/**
 * The times of a Cron in its zone. `Cron.next` is not used: in the night of a change it can return a time in the past.
 *
 * A wall time is what the clocks of the zone show, in milliseconds as if the zone were UTC. When the clocks change:
 *
 * | the Cron names                   | wall times that are skipped | wall times that are repeated |
 * | every hour                       | do not fire                 | fire twice                   |
 * | some hours, and every nth minute | fire once, at the change    | fire twice                   |
 * | other times of day               | fire once, at the change    | fire the first time          |
 */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import type { Repeat } from "../rows/records.js"

/** A list without members accepts every value. */
export type Fields = Extract<Repeat, { readonly _tag: "Cron" }>

/** Returns by how many milliseconds the wall time is ahead at a whole second. */
type Offsets = (time: number) => number

const second = 1_000
const minute = 60 * second
const hour = 60 * minute

/** No zone changes its offset by more than this, or twice within this time. */
const day = 24 * hour

/** The 29th of February can take 40 years to fall on the same day of the week again. */
const searchedDays = 41 * 366

/** Returns the first time of a Cron that is later than `after`. Throws a `RangeError` if it has none. */
export const nextMatch = (fields: Fields, after: number): number => {
  const offsetAt = offsetsOf(fields.zone)
  const isHourly = isEvery(fields.hours, 1, 24)
  const isInterval = isHourly || isEvery(fields.minutes, fields.minutes.toSorted((a, b) => a - b)[1] ?? 1, 60)
  // no time after `after` and before `start` fires, and `offset` is that of the times that are searched next
  let start = Math.floor(after / second) * second + second
  let offset = offsetAt(start - second)
  for (;;) {
    const wall = firstWall(fields, start + offset)
    const time = wall - offset
    const horizon = Math.min(time, start + day)
    if (offsetAt(horizon) !== offset) {
      start = changeIn(offsetAt, start - second, horizon)
      offset = offsetAt(start)
      if (!isHourly && wall < start + offset) return start
    } else if (horizon < time) {
      start = Math.max(horizon, time - 2 * day)
      offset = offsetAt(start)
    } else if (isInterval || !isRepeated(offsetAt, time, offset)) return time
    else start = time + second
  }
}

/** Returns the last time of a Cron in `(since, now]`, or else `since`. It bisects, because an outage may have any length. */
export const lastMatch = (fields: Fields, since: number, now: number): number => {
  let low = since
  // `low` is the result so far, and no time after `high` and up to `now` fires
  for (let high = now; nextMatch(fields, low) <= now;) {
    const middle = Math.floor((low + high) / 2)
    const time = nextMatch(fields, middle)
    if (time <= now) low = time
    else high = middle
  }
  return low
}

const yearOf = (wall: number): number => new Date(wall).getUTCFullYear()

/** The units of the calendar, from the year to the second. Each numbers wall times. A week begins on Monday. */
const units: ReadonlyArray<(wall: number) => number> = [
  yearOf,
  (wall) => 12 * yearOf(wall) + new Date(wall).getUTCMonth(),
  (wall) => Math.floor((wall + 3 * day) / (7 * day)),
  ...[day, hour, minute, second].map((length) => (wall: number) => Math.floor(wall / length))
]

/** Returns whether `other` lies in the period of a time of a Cron: the largest unit of the calendar in which it is the only one. */
export const isInPeriodOf = (fields: Fields, time: number, other: number): boolean => {
  const offsetAt = offsetsOf(fields.zone)
  const wallOf = (one: number) => one + offsetAt(one)
  const neighbours = [lastMatch(fields, time - 367 * day, time - 1), nextMatch(fields, time)].map(wallOf)
  const unit = units.find((numberOf) => neighbours.every((one) => numberOf(one) !== numberOf(wallOf(time))))
  return unit !== undefined && unit(wallOf(other)) === unit(wallOf(time))
}

const offsetsOf = (name: string | undefined): Offsets => {
  if (name === undefined || name === "UTC") return () => 0
  const zone = Option.getOrThrowWith(
    DateTime.zoneFromString(name),
    () => new RangeError(`this version of Node.js does not know the time zone ${name} of a reminder`)
  )
  return (time) => DateTime.zonedOffset(DateTime.setZone(DateTime.makeUnsafe(time), zone))
}

const has = (values: ReadonlyArray<number>, value: number): boolean => values.length === 0 || values.includes(value)

/** Whether a field has just the multiples of `step` below `end`. */
const isEvery = (values: ReadonlyArray<number>, step: number, end: number): boolean =>
  values.length === 0 ||
  (step <= end / 2 && values.length === Math.ceil(end / step) && values.every((value) => value % step === 0))

/** Returns the first wall time from `from` on that matches. */
const firstWall = (fields: Fields, from: number): number => {
  const today = Math.floor(from / day) * day
  const [later, earliest] = [firstTimeOfDay(fields, from - today), firstTimeOfDay(fields, 0)]
  if (later !== undefined && isMatchingDay(fields, today)) return today + later
  if (earliest !== undefined) {
    for (let midnight = today + day; midnight <= today + searchedDays * day; midnight += day) {
      if (isMatchingDay(fields, midnight)) return midnight + earliest
    }
  }
  const { days, hours, minutes, months, seconds, weekdays } = fields
  const text = [seconds, minutes, hours, days, months, weekdays].map((values) => values.join() || "*").join(" ")
  throw new RangeError(`the Cron of a reminder never matches, because no calendar has such a time: ${text}`)
}

const firstTimeOfDay = ({ hours, minutes, seconds }: Fields, from: number): number | undefined => {
  for (let time = from; time < day;) {
    if (!has(hours, Math.floor(time / hour))) time += hour - time % hour
    else if (!has(minutes, Math.floor(time % hour / minute))) time += minute - time % minute
    else if (!has(seconds, time % minute / second)) time += second
    else return time
  }
  return undefined
}

const isMatchingDay = ({ and, days, months, weekdays }: Fields, midnight: number): boolean => {
  const date = new Date(midnight)
  if (!has(months, date.getUTCMonth() + 1)) return false
  const [isDay, isWeekday] = [has(days, date.getUTCDate()), has(weekdays, date.getUTCDay())]
  return and || days.length === 0 || weekdays.length === 0 ? isDay && isWeekday : isDay || isWeekday
}

/** Returns the first second after `before` that has the offset of `after`. */
const changeIn = (offsetAt: Offsets, before: number, after: number): number => {
  const offset = offsetAt(after)
  let [low, high] = [before / second, after / second]
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (offsetAt(middle * second) === offset) high = middle
    else low = middle
  }
  return high * second
}

/** Whether the clocks have shown the wall time of this time before. */
const isRepeated = (offsetAt: Offsets, time: number, offset: number): boolean => {
  const earlier = offsetAt(time - day)
  return earlier > offset && offsetAt(time + offset - earlier) === earlier
}
