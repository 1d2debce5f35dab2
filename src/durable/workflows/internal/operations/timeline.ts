/**
 * Turns a page of a history into lines for people. The two entries of a wait become one line, if the page has both. A page is
 * built without the earlier ones, so its cost does not grow with the history.
 */
import type { Span, Wait } from "../../../../cluster/contract/actors/executions.js"
import { maxListedBytes } from "../../../actors/internal/operations/values.js"
import {
  causeIn,
  clockPrefix,
  type Compensation,
  compensations,
  type Entry,
  forces,
  hasEnded,
  keys,
  racePrefix,
  retryPrefix,
  type State,
  troubleOf
} from "../execution/data.js"
import { detailOfExit, exitOf, interruptedExit, isSuccess } from "../exits.js"
import { nameIn } from "./stored.js"

/** Where a page begins: its position, the number of results that the body had got by then, and the time of the last one. */
export interface Mark {
  readonly position: number
  readonly turns: number
  readonly at: number
}

const named = (deferred: string): Pick<Span, "name"> & { readonly kind: "race" | "signal" | "sleep" } =>
  deferred.startsWith(clockPrefix)
    ? { kind: "sleep", name: deferred.slice(clockPrefix.length) }
    : deferred.startsWith(racePrefix)
    ? { kind: "race", name: deferred.slice(racePrefix.length) }
    : { kind: "signal", name: deferred }

/** Takes one of the keys under which a body asks for results. */
export const waitOf = (key: string): Wait => {
  const [, kind, name] = /^(deferred|child|activity \d+) (.*)$/s.exec(key) ?? []
  if (name === undefined) return { kind: "any", name: "" }
  if (name.startsWith(clockPrefix)) return { kind: "sleep", name: name.slice(clockPrefix.length) }
  return { kind: kind === "deferred" ? "signal" : kind === "child" ? "child" : "activity", name }
}

const shown = (json: string | undefined): Pick<Span, "detail" | "json"> =>
  json !== undefined && json.length > maxListedBytes
    ? { json: null, detail: `its value has ${json.length} characters, and is not shown` }
    : { json: json ?? null, detail: null }

const resultOf = (text: string): Pick<Span, "detail" | "json" | "outcome"> => {
  if (text === interruptedExit) return { outcome: "interrupted", detail: null, json: null }
  if (!isSuccess(text)) return { outcome: "failed", detail: detailOfExit(text), json: null }
  const exit = exitOf(text)
  return { outcome: "succeeded", ...shown(exit._tag === "Success" ? JSON.stringify(exit.value) : undefined) }
}

const reasonToCompensate = (exit: string): string => {
  if (exit === interruptedExit) return "compensations begin, because of an interruption"
  return isSuccess(exit) ? "finalizers begin" : `compensations begin, because of: ${detailOfExit(exit)}`
}

const blank = { name: "", attempt: null, outcome: null, dueAt: null, detail: null, json: null, child: null } as const

const childOf = (
  actorId: string
) => ({ kind: "child", name: nameIn(actorId).workflow, child: nameIn(actorId) } as const)

class Timeline {
  private readonly spans: Array<Span> = []
  /** The indexes of the lines of waits, by their keys. */
  private readonly waits = new Map<string, number>()
  /** By their names, the activities that have no result on this page, with the types of actors that they have called. */
  private readonly unfinished = new Map<
    string,
    { readonly position: number; readonly at: number; readonly types: Set<string> }
  >()
  /** The names of the activities, children and signals of this page, by their positions. */
  private readonly steps = new Map<number, string>()
  /** The times at which the body has got results. The first is the last one before this page. */
  private readonly times: Array<number>

  constructor(private readonly from: Mark) {
    this.times = [from.at]
  }

  markAt(position: number): Mark {
    return { position, turns: this.from.turns + this.times.length - 1, at: this.times.at(-1)! }
  }

  /** An operator who undoes work by hand must also see the calls of an activity that has not ended. */
  linesAt({ status }: State): ReadonlyArray<Span> {
    const hasCompensated = hasEnded(status) && status !== "terminated"
    const unfinished = [...this.unfinished].filter(([name]) => !(hasCompensated && name === compensations))
      .map(([name, { at, position, types }]): Span => ({
        ...blank,
        position,
        kind: "activity",
        name,
        outcome: "open",
        startedAt: at,
        endedAt: null,
        detail: types.size === 0 ? null : `its calls of ${[...types].join(", ")} may have taken effect`
      }))
    return [...this.spans, ...unfinished].sort((a, b) => a.position! - b.position!) // each comes from an entry
  }

  add(entry: Entry, position: number): void {
    const { at, kind, millis, name, number, repair, turn, value } = { ...entry, ...entry.aside }
    const aside = entry.aside && { isSetAside: true }
    const line = (fields: Partial<Span> & Pick<Span, "kind">): number =>
      this.spans.push({ ...blank, position, startedAt: at, endedAt: at, ...aside, ...fields }) - 1
    const begin = (key: string, fields: Partial<Span> & Pick<Span, "kind">) =>
      this.waits.set(key, line({ ...fields, endedAt: null }))
    const end = (key: string, fields: Partial<Span> & Pick<Span, "kind">) => {
      const index = this.waits.get(key)
      if (index === undefined || this.spans[index]!.endedAt !== null) {
        this.waits.set(key, line({ ...fields, ...resultOf(value) }))
      } else this.spans[index] = { ...this.spans[index]!, ...resultOf(value), ...aside, endedAt: at }
    }
    const unfinished = (activity: string) =>
      this.unfinished.getOrInsertComputed(activity, () => ({ position, at, types: new Set<string>() }))
    if (kind === "activity" || kind === "signal") this.steps.set(position, name)
    if (kind === "child" || kind === "start" || kind === "detach") this.steps.set(position, nameIn(name).workflow)
    switch (kind) {
      case "payload":
        this.times[0] = at
        line({ kind: "start", ...shown(value) })
        break
      case "activity":
        this.unfinished.delete(name)
        // Effect runs a short sleep as an activity
        line({
          ...name.startsWith(clockPrefix) ? named(name) : { kind: "activity", name, attempt: number },
          ...resultOf(value),
          startedAt: at - millis
        })
        break
      case "sleep":
        begin(keys.deferred(name), { ...named(name), outcome: "open", dueAt: at + number })
        break
      case "start":
      case "detach":
        begin(keys.child(name), { ...childOf(name), outcome: kind === "start" ? "open" : "detached" })
        break
      case "signal":
        end(keys.deferred(name), named(name))
        break
      case "timer":
        end(keys.deferred(name), { ...named(name), startedAt: turn === null ? null : at - millis })
        break
      case "child":
        end(keys.child(name), { ...childOf(name), startedAt: null })
        break
      case "received":
        if (turn !== null) this.stretch(name, turn.asked)
        break
      case "patch":
        line({ kind, name, detail: number === 1 ? "takes the new path" : "takes the old path" })
        break
      case "interrupt":
      case "resume":
        line({ kind, detail: kind === "resume" && number !== forces.none ? "with force" : null })
        break
      case "ending":
        // its exit is that of the body, and no outcome of a compensation
        line({ kind: "compensate", detail: reasonToCompensate(value) })
        break
      case "result":
        for (const one of entry.compensations ?? []) if (one.undoes || one.hasFailed) line(this.outcomeOf(one))
        line({ kind: "end", ...resultOf(value) })
        break
      case "begin":
        unfinished(waitOf(name).name)
        break
      case "cut":
        if (repair !== undefined) {
          this.abandonAll(at)
          line({ kind: "resume", name: value, repair })
        }
        if (this.unfinished.get(waitOf(name).name)?.types.size === 0) this.unfinished.delete(waitOf(name).name)
        break
      case "calls": {
        if (value === "[]") break
        const { types } = unfinished(name)
        for (const [type] of JSON.parse(value) as ReadonlyArray<readonly [string]>) types.add(type) // a run has written it
      }
    }
    const isTurn = kind !== "begin" && kind !== "calls" && kind !== "sleep" && kind !== "time" && kind !== "asked"
    if (isTurn && turn !== null) this.times.push(at)
  }

  /** The names of steps on earlier pages are missing. */
  private outcomeOf({ after, hasCalls, hasFailed, results, undoes }: Compensation): Partial<Span> & Pick<Span, "kind"> {
    const own = this.spans.filter((span) => span.kind === "activity" && results.includes(span.position!))
      .filter(isShown)
    const steps = own.map(({ name, outcome }) => `${name} (${outcome})`)
    // a compensation that ignores the failure of its refund ends normally
    const isFruitless = !hasCalls && own.length > 0 && own.every(({ outcome }) => outcome === "failed")
    return {
      kind: "compensate",
      name: undoes ? this.steps.get(after) ?? "(an earlier step)" : "(a finalizer)",
      outcome: hasFailed || isFruitless ? "failed" : "succeeded",
      detail: steps.length === 0 ? null : `ran ${steps.join(", ")}`
    }
  }

  /** What a repair has set aside does not go on, and a later step of the same name gets a line of its own. */
  private abandonAll(endedAt: number): void {
    this.unfinished.clear()
    for (const [key, index] of this.waits) {
      const span = this.spans[index]!
      if (span.isSetAside !== true) continue
      if (span.outcome === "open") this.spans[index] = { ...span, outcome: "abandoned", endedAt }
      this.waits.delete(key)
    }
  }

  /** No entry marks the beginning of a wait for a signal. It began when the body got the last result before it asked. */
  private stretch(key: string, asked: number): void {
    const index = this.waits.get(key)
    const span = index === undefined ? undefined : this.spans[index]
    if (span?.kind !== "signal" && span?.kind !== "race") return
    const at = this.times[asked - this.from.turns]
    this.spans[index!] = { ...span, startedAt: at === undefined ? null : Math.min(at, span.endedAt!) }
  }
}

/** A retry has one line for each attempt, and one for a pause that still lasts. */
const isShown = ({ kind, name, outcome }: Span): boolean =>
  !name.startsWith(retryPrefix) || (kind === "sleep" && outcome === "open")

/** The history has no result of the activity that holds or suspends its execution, so its line comes from the state. */
const withFailing = (spans: ReadonlyArray<Span>, state: State, at: number): ReadonlyArray<Span> => {
  const { failing: name, status } = state
  const trouble = troubleOf(state)
  if (name === undefined || trouble === undefined || (status !== "running" && status !== "suspended")) return spans
  const own = spans.findLast((span) => span.kind === "activity" && span.name === name && span.isSetAside !== true)
  // `Activity.retry` records each of its attempts
  if (trouble === "retries" && own?.outcome === "failed") return spans
  const open = own?.outcome === "open" ? own : undefined
  const failed: Span = {
    ...open ?? { ...blank, position: null, kind: "activity", name, startedAt: at },
    outcome: trouble === "retries" ? "open" : "failed",
    endedAt: trouble === "retries" ? null : state.onset?.at ?? at,
    detail: [causeIn(state), open?.detail].filter(Boolean).join("; ")
  }
  return open === undefined ? [...spans, failed] : spans.map((span) => span === open ? failed : span)
}

/** `next` is undefined at the end of the history. */
export const timelineOf = (
  state: State,
  entries: ReadonlyArray<Entry>,
  from: Mark
): { readonly items: ReadonlyArray<Span>; readonly next: Mark | undefined } => {
  const timeline = new Timeline(from)
  entries.forEach((entry, i) => timeline.add(entry, from.position + i))
  const mark = timeline.markAt(from.position + entries.length)
  const isLast = mark.position >= state.length
  const unended: Partial<Span> = !isLast
    ? { outcome: "continued" }
    : hasEnded(state.status)
    ? { outcome: "abandoned", endedAt: state.endedAt }
    : {}
  const signals = isLast && state.status === "waiting"
    ? state.waits.map(waitOf).filter((one) => one.kind === "signal")
    : []
  const lines = timeline.linesAt(state).map((span) => span.outcome === "open" ? { ...span, ...unended } : span)
    .filter(isShown)
  return {
    items: [
      ...isLast ? withFailing(lines, state, mark.at) : lines,
      ...signals.map(({ name }): Span => (
        { ...blank, position: null, ...named(name), outcome: "open", startedAt: mark.at, endedAt: null }
      ))
    ],
    next: isLast ? undefined : mark
  }
}
