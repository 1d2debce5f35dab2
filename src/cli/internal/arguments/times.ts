/** Reads the times of options, as milliseconds since 1970. Each function returns undefined for a text that it cannot read. */
import { millisIn } from "../../../core/internal/durationText.js"
import { dateIn } from "../../../network/codec/values/json.js"

const dayMillis = 86_400_000

/** Returns the start of a day in UTC. The day must exist. */
const dayIn = (text: string): number | undefined => /^\d{4}-\d\d-\d\d$/.test(text) ? dateIn(text)?.getTime() : undefined

/** A time of day needs its zone, because the lists print UTC and a terminal may be anywhere. */
export const zonedTimeIn = (text: string): number | undefined => {
  const [, day = ""] = /^(.*)T[\d:.]+(?:Z|[+-]\d\d:\d\d)$/.exec(text) ?? []
  const millis = Date.parse(text)
  return dayIn(day) === undefined || Number.isNaN(millis) ? undefined : millis
}

/** Reads an age, a time with its zone, or a day, which stands for its first millisecond. */
export const startIn = (text: string, now: number): number | undefined => {
  const age = millisIn(text)
  if (age !== undefined) return Math.max(0, Math.round(now - age))
  return dayIn(text) ?? zonedTimeIn(text)
}

/** Like `startIn`, but a day stands for its last millisecond, so that a range includes it. */
export const endIn = (text: string, now: number): number | undefined => {
  const day = dayIn(text)
  return day === undefined ? startIn(text, now) : day + dayMillis - 1
}
