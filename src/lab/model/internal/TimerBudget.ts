/** How often timers may still fire: one budget for all of them, or one for each name. */
import { encode } from "../../../core/Canonical.js"

/**
 * How often timers have fired, or may fire: all of them together, or each by name. The name of a timer is the timer
 * itself if it is a string, and otherwise its `_tag`. Timers that are not named have no limit, and are not counted.
 *
 * @since 0.1.0
 * @category models
 */
export type TimerCount = number | { readonly [timer: string]: number }

/** Returns every limit. */
export const bounds = (bound: TimerCount): ReadonlyArray<number> =>
  typeof bound === "number" ? [bound] : Object.values(bound)

/** Returns the position among `bounds` of the budget for a timer, or -1 if it has none. */
export const positionOf = (bound: TimerCount, timer: unknown): number => {
  const position = typeof bound === "number" ? 0 : Object.keys(bound).indexOf(nameOf(timer))
  return Number.isFinite(bounds(bound)[position]) ? position : -1
}

const nameOf = (timer: unknown): string =>
  typeof timer === "string"
    ? timer
    : typeof timer === "object" && timer !== null && "_tag" in timer
    ? String(timer._tag)
    : encode(timer)

/** Returns the count after one more timer of the budget at `position` has fired, or undefined if the budget is used up. */
export const spend = (bound: TimerCount, used: TimerCount, position: number): TimerCount | undefined => {
  if (typeof bound === "number") {
    const count = typeof used === "number" ? used : 0
    return count < bound ? count + 1 : undefined
  }
  const [name, most] = Object.entries(bound)[position]!
  const counts = typeof used === "number" ? {} : used
  const count = counts[name] ?? 0
  return count < most ? { ...counts, [name]: count + 1 } : undefined
}
