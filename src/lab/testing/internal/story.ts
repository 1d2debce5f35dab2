/** The text of a failure: what happened before it, and its errors. */
import * as Cause from "effect/Cause"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import { type Entry, isChange } from "./Transcript.js"

export const summary = (cause: Cause.Cause<unknown>): string =>
  Cause.prettyErrors(cause).map(({ message, name }) => name === "Error" ? message : `${name}: ${message}`).join("\n") ||
  (Cause.hasInterrupts(cause) ? "the fiber was interrupted" : "")

/** Returns an error, its `cause`, the cause of that, and so on. */
export const chainOf = (error: unknown): ReadonlyArray<unknown> => {
  const chain = new Set([error])
  for (const link of chain) {
    const cause: unknown = Reflect.get(Object(link), "cause")
    if (Cause.isCause(cause)) {
      for (const inner of [...errorsOf(cause), ...defectsOf(cause)]) chain.add(inner)
    } else if (cause !== undefined) chain.add(cause)
  }
  return [...chain]
}

/** Like `summary`, followed by the causes that it does not mention. */
export const explanation = (cause: Cause.Cause<unknown>): string =>
  [...errorsOf(cause), ...defectsOf(cause)].flatMap((error) => chainOf(error).slice(1)).reduce<string>(
    (text, inner) => {
      const message = inner instanceof Error ? inner.message : summary(Cause.die(inner))
      return text.includes(message) ? text : `${text}: ${message}`
    },
    summary(cause)
  )

/** The maximum number of printed trace lines. The end of a trace is the most informative part. */
const shown = 40

/** Formats the last entries. Faults of nodes are rare and act for long, so as many earlier ones are added. */
export const lines = (entries: ReadonlyArray<Entry>): string => {
  const faults = entries.slice(0, -shown).filter(({ what }) => isChange(what)).slice(-shown)
  const line = ({ millis, text, who }: Entry) => `  ${millis} ms  ${who}: ${text}`
  const before = entries.length - shown - faults.length
  return [
    ...faults.map(line),
    ...before > 0 ? [`  (${before} lines before)`] : [],
    ...entries.slice(-shown).map(line)
  ].join("\n")
}

/**
 * Formats the log messages, the faults and the changes of the schedule in a run. For a run without such events it formats
 * the turns, and shortens a long list of them.
 */
export const story = (trace: ReadonlyArray<Entry>): string => {
  const events = trace.filter(({ what }) => what === "log" || what === "stall" || isChange(what))
  const cuts = trace.filter(({ what }) => what === "cut")
  const told = new Set(events.length > 0 && cuts.length > shown ? events : [...events, ...cuts])
  return lines(told.size > 0 ? trace.filter((entry) => told.has(entry)) : trace)
}
