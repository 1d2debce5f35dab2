/** What the retry of failed compensations changes in a history. */
import {
  clockPrefix,
  type Compensation,
  type Entry,
  entryOf,
  keys,
  plainPrefix,
  queuePrefix,
  retryPrefix,
  signalSources
} from "../execution/data.js"
import { isSuccess } from "../exits.js"
import { type Amendment, amendmentOf, type Fate } from "./amendments.js"
import { waitOf } from "./timeline.js"

/** True for the result of something that may have had an effect. */
export const isWork = ({ kind, name }: Entry): boolean =>
  kind === "activity"
    ? !name.startsWith(clockPrefix) && !name.startsWith(retryPrefix)
    : kind === "child" || (kind === "signal" && name.startsWith(queuePrefix))

/** Nobody would send such a signal again, so each repair keeps it. */
export const isOutsideSignal = (entry: Entry): boolean =>
  entry.kind === "signal" && entry.number === signalSources.outside && !isWork(entry)

/**
 * Returns the positions of the results that a failed compensation must get anew: all after its last successful work, and all attempts
 * of its last failure. It has handled the earlier failures, and must take the same way again.
 */
const outdatedIn = (entries: ReadonlyArray<Entry>, { results }: Compensation): ReadonlyArray<number> => {
  const own = results.map((position) => entries[position]!)
  const lastSuccess = own.findLastIndex((one) => isWork(one) && isSuccess(one.value))
  const lastFailure = own.findLast((one) => isWork(one) && !isSuccess(one.value))
  const isHandled = own.findLast((one) => one.name === lastFailure?.name) !== lastFailure
  return results.filter((_, i) =>
    i > lastSuccess || (!isHandled && own[i]!.name === lastFailure?.name && !isSuccess(own[i]!.value))
  )
}

/** Returns the positions of the results of the activities that have run inside of the one whose result has this position. */
export const nestedIn = (entries: ReadonlyArray<Entry>, position: number): ReadonlyArray<number> => {
  const { kind, name, number } = entries[position]!
  const key = keys.activity(name, number)
  const begin = kind === "activity" ? entries.findIndex((one) => one.kind === "begin" && one.name === key) : -1
  return entries.slice(begin < 0 ? position : begin, position)
    .flatMap((one, i) => isWork(one) && one.kind === "activity" && one.turn === null ? [begin + i] : [])
}

/** Returns an activity that a retry would run again, although later work of its compensation may have taken its place. */
export const replacedIn = (entries: ReadonlyArray<Entry>, compensation: Compensation): string | undefined => {
  const { hasFailed, results } = compensation
  const last = results.findLast((one) => isWork(entries[one]!) && isSuccess(entries[one]!.value))
  if (!hasFailed || last === undefined) return undefined
  const failed = outdatedIn(entries, compensation).find((one) => one < last && isWork(entries[one]!))
  if (failed !== undefined) return entries[failed]!.name
  const cut = entries.slice(results[0], last).find(({ kind, name }) => kind === "cut" && name !== "")
  return cut && waitOf(cut.name).name
}

export const retryOf = (entries: ReadonlyArray<Entry>, compensations: ReadonlyArray<Compensation>): Amendment => {
  // a finalizer can also fail after a success, which has no `ending`
  const first = entries.findIndex(({ kind, turn }) => kind === "ending" || kind === "result" || turn?.isFinal === true)
  const direct = compensations.filter(({ hasFailed }) => hasFailed).flatMap((one) => outdatedIn(entries, one))
  const nested = direct.flatMap((one) => nestedIn(entries, one)).filter((one) => !isSuccess(entries[one]!.value))
  const outdated = new Set([...direct, ...nested])
  const keptTimers = new Set(
    entries.filter(({ kind, name }, i) => kind === "timer" && !outdated.has(i) && !name.startsWith(plainPrefix))
      .map(({ name }) => name)
  )
  const fateOf = (entry: Entry, position: number): Fate => {
    if (outdated.has(position) && !isOutsideSignal(entry) && entry.kind !== "patch") return "aside"
    if (position < first) return "stays"
    switch (entry.kind) {
      case "sleep":
      case "timer":
        return keptTimers.has(entry.name) ? "losesTurn" : "aside"
      case "begin":
      case "received":
      case "asked":
      case "time":
      case "result":
        return "aside"
      default:
        return "losesTurn"
    }
  }
  const mark = entryOf("cut", { repair: "retry", compensations: compensations.filter(({ hasFailed }) => !hasFailed) })
  return amendmentOf(entries, fateOf, [mark])
}
