/** The line that shows how far a check is, on a terminal. */
import type { Progress } from "../../../lab/checker/Checker.js"
import { status } from "../../Output.js"

const millisBetween = 200

/** Returns a number with at most three digits and a unit, such as 1.24 M. */
export const short = (value: number): string => {
  const units = ["", " k", " M", " G"]
  const power = Math.min(units.length - 1, value < 1_000 ? 0 : Math.floor(Math.log10(value) / 3))
  return power === 0 ? String(Math.round(value)) : `${(value / 1_000 ** power).toPrecision(3)}${units[power]}`
}

/** The counts that a search on several threads knows are fewer. */
type Counts = Pick<Progress, "depth" | "distinctStates"> & Partial<Progress>

/** Returns the counts as a line. `seconds` is the time since the start. */
export const lineOf = ({ bytes, depth, distinctStates, frontier }: Counts, seconds: number): string =>
  [
    `${short(distinctStates)} states`,
    `${short(distinctStates / Math.max(seconds, 0.001))} a second`,
    `depth ${depth}`,
    ...(frontier === undefined ? [] : [`${short(frontier)} wait`]),
    ...(bytes === undefined ? [] : [`${short(bytes)}B`])
  ].join(", ")

/** Shows the line from time to time. `now` counts milliseconds from the start. */
export const watching = (now: () => number, counts: () => Counts, isQuiet: boolean) => {
  if (isQuiet) return { look: () => {}, done: () => {} }
  const { done, show } = status()
  let next = millisBetween
  return {
    look: () => {
      const millis = now()
      if (millis < next) return
      next = millis + millisBetween
      show(lineOf(counts(), millis / 1_000))
    },
    done
  }
}
