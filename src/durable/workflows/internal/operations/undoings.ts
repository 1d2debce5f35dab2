/** What the history of a failed execution shows of the steps that were undone. */
import type { CompensationRun } from "../../../../cluster/contract/actors/executions.js"
import type { Compensation, Entry } from "../execution/data.js"
import { isSuccess } from "../exits.js"
import { isWork, nestedIn } from "./retry.js"
import { waitOf } from "./timeline.js"

/** True if the activity at this position, or one inside of it, has called an actor since a restart last renewed its keys. */
const hasCalled = (entries: ReadonlyArray<Entry>, position: number): boolean =>
  [position, ...nestedIn(entries, position)].some((one) => {
    const { kind, name } = entries[one]!
    const activity = kind === "begin" ? waitOf(name).name : name
    const calls = entries.findLast((entry) => entry.kind === "calls" && entry.name === activity)
    return calls !== undefined && calls.value !== "[]"
  })

/** The history does not have the calls of a child, or of the worker of a queue. */
const mayHaveCalled = (entries: ReadonlyArray<Entry>, { hasCalls, results }: Compensation): boolean =>
  hasCalls ||
  results.some((one) => hasCalled(entries, one) || (isWork(entries[one]!) && entries[one]!.kind !== "activity"))

const runOf = (entries: ReadonlyArray<Entry>, compensation: Compensation): CompensationRun => {
  const { after, hasCalls, hasFailed, results, undoes } = compensation
  const work = results.map((position) => entries[position]!).filter(isWork)
  // the last attempt of an activity counts
  const outcomes = new Map(work.map(({ name, value }) => [name, isSuccess(value) ? "succeeded" : "failed"] as const))
  const steps = Array.from(outcomes, ([name, outcome]) => ({ name, outcome }))
  // a compensation that ignores the failure of its refund ends normally
  const isFruitless = !hasCalls && steps.length > 0 && steps.every(({ outcome }) => outcome === "failed")
  const outcome = hasFailed || isFruitless ? "failed" : "succeeded"
  const isInconclusive = undoes && after >= 0 && outcome === "succeeded" && hasCalled(entries, after) &&
    !mayHaveCalled(entries, compensation)
  return {
    kind: undoes ? "compensation" : "finalizer",
    after: entries[after]?.name ?? null,
    outcome,
    steps,
    ...isInconclusive && { isInconclusive }
  }
}

/** Returns each compensation that has run, and each other finalizer that has left a trace. */
export const runsOf = (
  entries: ReadonlyArray<Entry>,
  compensations: ReadonlyArray<Compensation>
): ReadonlyArray<CompensationRun> =>
  compensations.filter(({ hasCalls, results, undoes }) => undoes || hasCalls || results.length > 0)
    .map((one) => runOf(entries, one))

/**
 * Returns a compensation that has succeeded, although its step is not among those named as undone. One compensation may cover
 * several steps. So if its step has called no actor, the last one since the previous compensation that has may stand for it.
 */
export const unnamedIn = (
  entries: ReadonlyArray<Entry>,
  compensations: ReadonlyArray<Compensation>,
  named: ReadonlySet<string>
): CompensationRun | undefined => {
  const ofSteps = compensations.filter(({ after, undoes }) => undoes && after >= 0)

  const isNamed = ({ after }: Compensation): boolean => {
    if (named.has(entries[after]!.name)) return true
    const previous = ofSteps.reduce((last, one) => one.after < after ? Math.max(last, one.after) : last, -1)
    const caller = entries.findLast((one, i) => previous < i && i <= after && isWork(one) && hasCalled(entries, i))
    return caller !== undefined && named.has(caller.name)
  }
  return ofSteps.filter((one) => !isNamed(one)).map((one) => runOf(entries, one))
    .find(({ isInconclusive, outcome }) => outcome === "succeeded" && isInconclusive !== true)
}
