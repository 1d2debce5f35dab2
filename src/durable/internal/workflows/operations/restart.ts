/**
 * What the restart of a failed execution changes in its history. The part before the chosen step is a history that a crash could
 * have left, so it replays like one. Of the rest, only what the execution cannot get again stays.
 */
import type { RestartPreview } from "../../../../contract/actors/executions.js"
import type { RestartOptions } from "../../attachments.js"
import { type Compensation, type Entry, entryOf, keys } from "../execution/data.js"
import { isSuccess } from "../exits.js"
import { type Amendment, amendmentOf, type Fate } from "./amendments.js"
import { isOutsideSignal, isWork, nestedIn } from "./retry.js"
import { waitOf } from "./timeline.js"

export interface Restart extends Pick<RestartPreview, "from" | "steps"> {
  readonly amendment: Amendment
}

/** An activity with all its attempts, a child, or an item of a queue. */
interface Step {
  readonly kind: RestartPreview["steps"][number]["kind"]
  readonly name: string
  /** The positions of its first entry, and of its last result. */
  readonly begin: number
  result: number | undefined
  /** True for an activity inside of another one. */
  readonly isNested: boolean
  isUndone: boolean
}

const quoted = ({ name }: Pick<Step, "name">): string => JSON.stringify(name.slice(0, 200))

/** Returns the steps that have begun before the position `end`, by their names. */
const stepsOf = (entries: ReadonlyArray<Entry>, end: number): ReadonlyMap<string, Step> => {
  const steps = new Map<string, Step>()
  entries.forEach((entry, position) => {
    const isStart = entry.kind === "begin" || entry.kind === "start"
    if (!isStart && !isWork(entry)) return
    const name = entry.kind === "begin" ? waitOf(entry.name).name : entry.name
    const kind = entry.kind === "signal" ? "item" : entry.kind === "start" ? "child" : "activity"
    if (position < end && !steps.has(name)) {
      const isNested = entry.kind === "activity" && entry.turn === null
      steps.set(name, { kind, name, begin: position, result: undefined, isNested, isUndone: false })
    }
    if (steps.has(name)) steps.get(name)!.result = isStart ? undefined : position
  })
  return steps
}

/** The body has failed at its last result if that is a failure, at an activity that it has cut off since, or in code of its own. */
const failedStepOf = (entries: ReadonlyArray<Entry>, end: number, steps: ReadonlyMap<string, Step>) => {
  const last = entries.slice(0, end).findLastIndex((one) =>
    isWork(one) && (one.kind !== "activity" || one.turn !== null)
  )
  if (last >= 0 && !isSuccess(entries[last]!.value)) return steps.get(entries[last]!.name)
  return [...steps.values()].find(({ begin, kind }) => kind === "activity" && begin > last)
}

/** Returns entries that give new automatic keys to the calls of these activities, and of all that has run after the body. */
const renewals = (entries: ReadonlyArray<Entry>, end: number, names: ReadonlySet<string>): ReadonlyArray<Entry> => {
  const calls = entries.filter(({ kind, name }, position) => kind === "calls" && (position > end || names.has(name)))
  const generations = new Map(calls.map(({ name, number }) => [name, number]))
  return Array.from(generations, ([name, number]) => entryOf("calls", { name, number: number + 1, value: "[]" }))
}

const fatesFrom = (entries: ReadonlyArray<Entry>, cut: number) => {
  const namesOf = (test: (entry: Entry, position: number) => boolean) =>
    new Set(entries.filter(test).map((one) => one.name))
  const keptSleeps = namesOf(({ kind }, position) => kind === "sleep" && position < cut)
  // a child whose retention has ended would run a second time
  const keptChildren = namesOf(({ kind, value }) => kind === "child" && isSuccess(value))
  return (entry: Entry, position: number): Fate => {
    const { kind, name } = entry
    if (position < cut || isOutsideSignal(entry) || (kind === "timer" && keptSleeps.has(name))) return "stays"
    const isKept = kind === "calls" || kind === "detach" ||
      ((kind === "start" || kind === "child") && keptChildren.has(name))
    return isKept ? "losesTurn" : "aside"
  }
}

/** Returns the reason of a refusal if the restart would be unsound. */
export const restartOf = (
  entries: ReadonlyArray<Entry>,
  compensations: ReadonlyArray<Compensation>,
  { from, undone = [] }: RestartOptions
): Restart | string => {
  const end = entries.findIndex(({ kind }) => kind === "ending")
  if (end < 0) return "its body has succeeded"
  const steps = stepsOf(entries, end)
  const all = [...steps.values()]
  const outer = all.filter(({ isNested }) => !isNested)
  const unknown = [from ?? [], undone].flat().find((name) => steps.get(name)?.isNested !== false)
  if (unknown !== undefined) {
    return `its body has no step ${quoted({ name: unknown })}. Its last steps are [${
      outer.slice(-20).map(quoted).join(", ")
    }]`
  }
  const renewed = new Set<string>()
  const markUndone = (step: Step | undefined, renewsKeys: boolean): void => {
    const nested = step?.result === undefined
      ? []
      : nestedIn(entries, step.result).map((one) => steps.get(entries[one]!.name))
    for (const one of [step, ...nested]) {
      if (one !== undefined) one.isUndone = true
      if (one !== undefined && renewsKeys) renewed.add(one.name)
    }
  }
  for (const name of undone) markUndone(steps.get(name), true)
  for (const { after, hasCalls, results, undoes } of compensations) {
    // a compensation that has neither run an activity nor called an actor cannot have undone a call
    if (undoes && after >= 0) markUndone(steps.get(entries[after]!.name), hasCalls || results.length > 0)
  }
  const child = all.find(({ isUndone, kind }) => isUndone && kind === "child") ??
    entries.slice(end).find(({ kind }) => kind === "start" || kind === "detach")
  if (child !== undefined) {
    return `the child ${
      quoted(child)
    } was compensated or is part of a compensation, and its id cannot execute again. ` +
      "Start a new execution with another key"
  }
  const failed = failedStepOf(entries, end, steps)
  const isFailed = ({ result }: Step) => result !== undefined && !isSuccess(entries[result]!.value)
  const handled = outer.findLast(isFailed)
  const handler = handled && outer.find(({ begin }) => begin > handled.result!)
  if (handler !== undefined && from === undefined && undone.length === 0) {
    return `${quoted(handler)} has run after ${quoted(handled!)} had failed, and may have undone earlier steps. ` +
      "Choose the step to restart from, and name the activities that were undone"
  }
  const first = outer.find((one) => from === undefined ? one.isUndone || one === failed : one.name === from)
  const cut = first?.begin ?? end
  const lost = outer.find(({ begin, isUndone }) => isUndone && begin < cut)
  if (lost !== undefined) {
    return `it would keep the result of ${
      quoted(lost)
    }, which was compensated. Restart from that step, or from an earlier one`
  }
  const fateOf = fatesFrom(entries, cut)
  const called = new Set(entries.filter(({ kind }) => kind === "calls").map(({ name }) => name))
  const ofSteps = all.map(({ isUndone, kind, name, result }) => {
    const isKept = result !== undefined && fateOf(entries[result]!, result) !== "aside"
    const isAnew = isUndone && (renewed.has(name) || !called.has(name))
    const outcome = result === undefined ? "abandoned" : isSuccess(entries[result]!.value) ? "succeeded" : "failed"
    return { kind, name, outcome, action: isKept ? "keep" : isAnew ? "redo" : "repeat" } as const
  })
  const ofSignals = entries.filter(isOutsideSignal).map(({ name, value }) =>
    ({ kind: "signal", name, outcome: isSuccess(value) ? "succeeded" : "failed", action: "keep" }) as const
  )
  const mark = entryOf("cut", { repair: "restart", value: first?.name ?? "" })
  return {
    from: first?.name ?? null,
    steps: [...ofSteps, ...ofSignals],
    amendment: amendmentOf(entries, fateOf, [mark, ...renewals(entries, end, renewed)])
  }
}

/** True if the body of a parent may have got the result of this child. A wait inside of an activity leaves no entry. */
export const hasTaken = (entries: ReadonlyArray<Entry>, child: string): boolean =>
  entries.some(({ kind, name, turn }) =>
    kind === "received" ? name === keys.child(child) : kind === "start" && name === child && turn === null
  )
