/**
 * What the restart of a failed execution changes in its history. The part before the chosen step is a history that a crash could
 * have left, so it replays like one. Of the rest, only what the execution cannot get again stays.
 */
import type { RestartPreview } from "../../../../cluster/contract/actors/executions.js"
import { compensationText } from "../../../../cluster/contract/actors/repairTexts.js"
import type { RestartOptions } from "../../../actors/internal/attachments.js"
import {
  type Compensation,
  compensations as directCompensations,
  type Entry,
  entryOf,
  keys,
  quote,
  retryPrefix
} from "../execution/data.js"
import { interruptedExit, isSuccess } from "../exits.js"
import { type Amendment, amendmentOf, type Fate } from "./amendments.js"
import { isOutsideSignal, isWork, nestedIn } from "./retry.js"
import { waitOf } from "./timeline.js"
import { runsOf, unnamedIn } from "./undoings.js"

export interface Restart extends Pick<RestartPreview, "compensations" | "from" | "steps"> {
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

const listed = (steps: ReadonlyArray<Step>): string => `[${steps.slice(-20).map(({ name }) => quote(name)).join(", ")}]`

/** Returns the steps that have begun before the position `end`, by their names. */
const stepsOf = (entries: ReadonlyArray<Entry>, end: number): ReadonlyMap<string, Step> => {
  const steps = new Map<string, Step>()
  entries.forEach((entry, position) => {
    const isStart = entry.kind === "begin" || entry.kind === "start"
    if (!isStart && !isWork(entry)) return
    const name = entry.kind === "begin" ? waitOf(entry.name).name : entry.name
    if (name.startsWith(retryPrefix)) return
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
  // the results after a postponed failure are those of the activities that were running beside it
  const latest = entries.slice(0, end).findLastIndex(({ kind }) => kind === "postpone" || kind === "begin")
  const last = entries.slice(0, entries[latest]?.kind === "postpone" ? latest : end).findLastIndex((one) =>
    isWork(one) && (one.kind !== "activity" || one.turn !== null)
  )
  if (last >= 0 && !isSuccess(entries[last]!.value)) return steps.get(entries[last]!.name)
  return [...steps.values()].find(({ begin, kind }) => kind === "activity" && begin > last)
}

/** Returns entries that give new keys to the calls and the receipts of these activities, and of all that has run after the body. */
const renewals = (entries: ReadonlyArray<Entry>, end: number, names: ReadonlySet<string>): ReadonlyArray<Entry> => {
  const renewed = entries.filter(({ name }, position) => position > end || names.has(name))
  const generations = new Map([[directCompensations, 0]])
  for (const { kind, name } of renewed) if (kind === "activity" || kind === "calls") generations.set(name, 0)
  for (const { kind, name, number } of entries) {
    if (kind === "calls" && generations.has(name)) generations.set(name, number)
  }
  return Array.from(generations, ([name, number]) => entryOf("calls", { name, number: number + 1, value: "[]" }))
}

const fatesFrom = (entries: ReadonlyArray<Entry>, cut: number, end: number) => {
  const namesOf = (test: (entry: Entry, position: number) => boolean) =>
    new Set(entries.filter(test).map((one) => one.name))
  const keptSleeps = namesOf(({ kind }, position) => kind === "sleep" && position < cut)
  // a child whose retention has ended would run a second time
  const keptChildren = namesOf(({ kind, value }) => kind === "child" && isSuccess(value))
  const received = namesOf(({ kind }) => kind === "received")
  return (entry: Entry, position: number): Fate => {
    const { kind, name, value } = entry
    // an item that was cancelled is offered anew
    const isWithdrawal = kind === "signal" && isWork(entry) && value === interruptedExit
    if (kind === "cancel" || (isWithdrawal && !received.has(keys.deferred(name)))) return "aside"
    // a step that is repeated must get the same name, from which its keys derive
    if (kind === "use" && position < end) return "stays"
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
  { force, from, undone }: RestartOptions
): Restart | string => {
  const end = entries.findIndex(({ kind }) => kind === "ending")
  if (end < 0) return "its body has succeeded"
  const steps = stepsOf(entries, end)
  const all = [...steps.values()]
  const outer = all.filter(({ isNested }) => !isNested)
  const named = undone ?? []
  const signal = entries.find((one) => isOutsideSignal(one) && named.includes(one.name) && !steps.has(one.name))
  if (signal !== undefined) {
    return `it would keep the signal ${quote(signal.name)}, which was undone. Start a new execution with another key`
  }
  const unknown = [from ?? [], named].flat().find((name) => steps.get(name)?.isNested !== false)
  if (unknown !== undefined) return `its body has no step ${quote(unknown)}. Its last steps are ${listed(outer)}`
  const renewed = new Set(named.flatMap((name) => {
    const { result } = steps.get(name)!
    return [name, ...result === undefined ? [] : nestedIn(entries, result).map((one) => entries[one]!.name)]
  }))
  const runs = runsOf(entries, compensations)
  // Effect shows neither what a compensation covers, nor whether it has undone that. So this guess renews no key
  const likely = runs.filter(({ isInconclusive, kind }) => kind === "compensation" && isInconclusive !== true)
  const suspects = new Set(likely.map(({ after }) => after))
  for (const step of all) step.isUndone = renewed.has(step.name) || suspects.has(step.name)
  // the history does not say to which of two concurrent activities an inner one belongs
  const others = outer.filter(({ kind, name }) => kind === "activity" && !renewed.has(name))
  const shared = all.find(({ begin, isNested, name }) =>
    isNested && renewed.has(name) && others.some((one) => one.begin < begin && begin < (one.result ?? end))
  )
  if (shared !== undefined) {
    return `${quote(shared.name)} may belong to an undone activity or to a concurrent one. Finish its work by hand`
  }
  const cancelled = new Set(entries.filter(({ kind }) => kind === "cancel").map(({ name }) => name))
  const child = all.find(({ isUndone, kind }) => isUndone && kind === "child") ??
    entries.slice(end).find(({ kind }) => kind === "start" || kind === "detach") ??
    entries.find(({ kind, name, value }, position) =>
      kind === "child" && value === interruptedExit && (position > end || cancelled.has(keys.child(name)))
    )
  if (child !== undefined) {
    return `the child ${quote(child.name)} was compensated or is part of a compensation, and its id cannot ` +
      "execute again. Start a new execution with another key"
  }
  // an error handler that refunds looks like any other step, so no history proves that nothing was undone
  if (undone === undefined) {
    const compensated = runs.slice(0, 20).map((one) => compensationText(one, quote)).join("; ")
    return "Synod cannot tell what was undone, such as a debit that was refunded. Name those activities, or say that " +
      `there are none. Its last steps are ${listed(outer)}, and ` +
      (compensated || "no compensation has run")
  }
  const failed = failedStepOf(entries, end, steps)
  const first = outer.find((one) => from === undefined ? one.isUndone || one === failed : one.name === from)
  const cut = first?.begin ?? end
  const lost = outer.find(({ begin, isUndone }) => isUndone && begin < cut)
  if (lost !== undefined) {
    return `it would keep the result of ${quote(lost.name)}, which was compensated. ` +
      "Restart from that step, or from an earlier one"
  }
  const unnamed = force === true ? undefined : unnamedIn(entries, compensations, renewed)
  if (unnamed !== undefined) {
    return `${compensationText(unnamed, quote)}, so the restart would build on a step that was undone. ` +
      `Name ${quote(unnamed.after!)} as undone. If it was not undone, restart this execution alone with force`
  }
  const unproven = runs.find(({ after, isInconclusive }) =>
    isInconclusive === true && named.includes(after!) && !suspects.has(after)
  )
  if (unproven !== undefined && force !== true) {
    return `${compensationText(unproven, quote)}. Do not name it as undone, or its calls of actors take effect ` +
      "twice. If it was undone in another way, restart this execution alone with force"
  }
  const fateOf = fatesFrom(entries, cut, end)
  const ofSteps = all.map(({ kind, name, result }) => {
    const isKept = result !== undefined && fateOf(entries[result]!, result) !== "aside"
    const isAnew = renewed.has(name)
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
    compensations: runs,
    amendment: amendmentOf(entries, fateOf, [mark, ...renewals(entries, end, renewed)])
  }
}

/** True if the body of a parent may have got the result of this child. A wait inside of an activity leaves no entry. */
export const hasTaken = (entries: ReadonlyArray<Entry>, child: string): boolean =>
  entries.some(({ kind, name, turn }) =>
    kind === "received" ? name === keys.child(child) : kind === "start" && name === child && turn === null
  )
