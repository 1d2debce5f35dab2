/** The times of reminders. */
import type * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import { clampedMillis } from "../../../../fibers/clamping.js"
import type { Repeat } from "../rows/records.js"
import type { When } from "../types.js"
import { type Fields, nextMatch } from "./cron.js"

/** A time that lies further in the future than expected was set by a clock that was ahead. */
export const skewMillis = 10_000

/** Returns the next time of a reminder that was due and fires now. The times that it has missed are left out. */
export const nextTime = (repeat: Repeat, due: number, now: number): number => {
  if (repeat._tag === "Every") return due + repeat.millis * (Math.floor(Math.max(0, now - due) / repeat.millis) + 1)
  return nextMatch(repeat, Math.max(now, due))
}

/** The times of a Cron are counted one by one, and an outage may have any length. */
const maxCounted = 100

/** Returns how many times a schedule has from `first`, which is one of them, up to `until`. */
export const countTimes = (repeat: Repeat, first: number, until: number): number => {
  if (repeat._tag === "Every") return Math.round((nextTime(repeat, first, until) - first) / repeat.millis)
  let count = 1
  for (let time = nextMatch(repeat, first); time <= until && count < maxCounted; time = nextMatch(repeat, time)) count++
  return count
}

/** Reads the option `missed` of a reminder or a cron task. */
export const skipsMissed = (title: string, missed: unknown = "report"): boolean => {
  if (missed === "report" || missed === "skip") return missed === "skip"
  throw new RangeError(`\`missed\` of ${title} is "report" or "skip", got ${String(missed)}`)
}

export const textOfTime = (time: number): string => new Date(time).toISOString()

/** Returns the cause of the dead letter of missed times. */
export const missedCause = (title: string, first: number, next: number, retry: string): string =>
  `${title} has missed its times from ${textOfTime(first)} until before ${textOfTime(next)}. ` +
  `Retry this dead letter to ${retry}, or discard it. If such times do not matter, write \`missed: "skip"\``

/** Returns the first time of a reminder, and how it repeats. Throws if `when` names no time. */
export const scheduleOf = (given: When, now: number): readonly [due: number, repeat: Repeat | undefined] => {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined)
  const when = Object.fromEntries(entries) as When // checked below
  const fields = Object.keys(when).sort().join(", ")
  if (entries.some(([, value]) => Number.isNaN(value))) throw new RangeError("the time of a reminder is NaN")
  if (!/^(after|at|(every|after, every|cron)(, missed)?)$/.test(fields)) {
    throw new TypeError(`a reminder needs one of after, at, every and cron, got {${fields}}`)
  }
  if ("cron" in when) {
    const repeat = fieldsOf(when.cron)
    return [nextTime(repeat, now, now), repeat]
  }
  if ("every" in when) {
    const millis = clampedMillis(when.every)
    if (!(millis >= 1 && millis < Infinity)) {
      throw new RangeError(`an interval is at least 1 ms and finite, got ${millis}`)
    }
    return [now + clampedMillis(when.after ?? millis), { _tag: "Every", millis }]
  }
  if ("after" in when) return [now + clampedMillis(when.after), undefined]
  return [DateTime.toEpochMillis(DateTime.makeUnsafe(when.at)), undefined]
}

/** Returns a Cron in the form in which a reminder stores it. */
export const fieldsOf = (cron: Cron.Cron): Fields => {
  const { days, hours, minutes, months, seconds, tz, weekdays } = cron
  // a stored reminder has no place for this option
  if (cron.onDstOverlap !== "earlier") {
    throw new RangeError("the Cron of a reminder must have the default of onDstOverlap")
  }
  return {
    _tag: "Cron",
    zone: Option.getOrUndefined(Option.map(tz, DateTime.zoneToString)),
    seconds: [...seconds],
    minutes: [...minutes],
    hours: [...hours],
    days: [...days],
    months: [...months],
    weekdays: [...weekdays],
    and: Reflect.get(cron, "and") === true // the type of a Cron hides it
  }
}
