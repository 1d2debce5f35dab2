/** The options that narrow the lists of executions and of dead letters. */
import * as Either from "effect/Either"
import { executionStatuses, executionTroubles } from "../../../contract/actors/executions.js"
import * as Options from "../arguments/inputs.js"
import { choice, integer } from "../arguments/options.js"
import { maybe } from "./action.js"

const units: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 }

/** A time of day needs its zone, because the lists print UTC and a terminal may be anywhere. */
export const timeIn = (text: string, now: number): number | undefined => {
  const [, count, unit = ""] = /^(\d+(?:\.\d+)?) ?(s|m|min|h|d)$/.exec(text) ?? []
  if (count !== undefined) return Math.max(0, Math.round(now - Number(count) * units[unit]!))
  const millis = /^\d{4}-\d\d-\d\d(T[\d:.]+(Z|[+-]\d\d:\d\d))?$/.test(text) ? Date.parse(text) : NaN
  return Number.isNaN(millis) ? undefined : millis
}

const moment = (name: string, what: string) =>
  Options.text(name).pipe(
    Options.withValue("time"),
    Options.parse((text) => {
      // oxlint-disable-next-line no-restricted-properties -- options are parsed before any Effect runs
      const millis = timeIn(text, Date.now())
      return millis === undefined
        ? Options.refuse(
          `--${name} is a time with its zone, such as 2027-01-31T09:00Z, or an age, such as 2h; got ${
            JSON.stringify(text)
          }`
        )
        : Either.right(millis)
    }),
    Options.withDefault(undefined),
    Options.withDescription(what)
  )

export const failureFilters = {
  cause: maybe("cause", "only those with this id of a cause, as `status` shows it, or with this text in their error"),
  since: moment("since", "only failures from this time on, such as 2027-01-31T09:00Z, or 2h for two hours ago"),
  until: moment("until", "only failures up to this time")
}

export const executionFilters = {
  status: choice("status", executionStatuses).pipe(
    Options.withDefault(undefined),
    Options.withDescription("only those with this status")
  ),
  workflow: maybe("workflow", "only those of this workflow"),
  idempotencyKey: maybe("idempotency-key", "only those with this key"),
  trouble: choice("trouble", executionTroubles).pipe(
    Options.withDefault(undefined),
    Options.withDescription("only those with a failed compensation, a defect, or an activity that keeps failing")
  ),
  // every command has --version
  version: integer("workflow-version", { min: 1, max: 1e15 }).pipe(
    Options.withDefault(undefined),
    Options.withDescription("only those of this version of that workflow")
  ),
  ...failureFilters
}
