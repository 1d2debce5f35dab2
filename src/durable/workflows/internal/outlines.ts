/**
 * What decides the future of an execution and of its runs. A model check follows only one of the states with equal outlines.
 *
 * - The numbers of jobs and runs only fence earlier ones. So it matters only whether one is the present one.
 * - No write of a check is repeated, so their numbers do not matter. Those of events matter only if somebody waits for events.
 * - A body gets its results in the order of their turns. So it does not matter where a signal, a timer or the end of a child stands
 *   among the run's own entries, nor how many calls the run has needed to learn of it.
 * - The engine repeats a failed call of an activity, so the body cannot tell that it has failed.
 *
 * All other fields and entries are a part of an outline, so a new one can only tell more states apart.
 */
import type { Exchange, Outline, Outlines } from "../../actors/internal/attachments.js"
import { compensations, type Entry, keys, racePrefix, signalSources, type State } from "./execution/data.js"
import { type Page, Read } from "./execution/declaration.js"
import { firstMillis } from "./retries.js"

/** A plain sleep of the body writes its own timer, which has a turn. */
const isArrival = ({ kind, number, turn }: Entry): boolean =>
  kind === "child" || (kind === "timer" && turn === null) || (kind === "signal" && number === signalSources.outside)

const withoutResult = new Set<Entry["kind"]>([
  "payload",
  "begin",
  "cut",
  "calls",
  "received",
  "sleep",
  "time",
  "ending"
])

/** A result with a turn is handed out by that turn, and not by its position. */
const isResultWithTurn = ({ kind, name, turn }: Entry, next: Entry | undefined): boolean =>
  (kind === "activity" && turn !== null) ||
  (kind === "signal" && name.startsWith(racePrefix) && next?.kind === "received" && next.name === keys.deferred(name))

/** Returns the entries with each arrival as late as it can stand. Arrivals keep their order, which decides races. */
const inNormalOrder = (entries: ReadonlyArray<Entry>): ReadonlyArray<Entry> => {
  const [ordered, arrivals] = [new Array<Entry>(), new Array<Entry>()]
  entries.forEach((entry, at) => {
    const isPassable = withoutResult.has(entry.kind) || isResultWithTurn(entry, entries[at + 1])
    if (isArrival(entry)) arrivals.push(entry)
    else for (const one of isPassable ? [entry] : [...arrivals.splice(0), entry]) ordered.push(one)
  })
  return [...ordered, ...arrivals]
}

const ofActor: Outlines["ofActor"] = (state, history, hasEvents) => {
  const { event, job, run, write: _write, ...rest } = state as State // the Schemas of the type have decoded both
  return { job, run, shape: [rest, job === 0, hasEvents && event, inNormalOrder(history as ReadonlyArray<Entry>)] }
}

const ofMessage: Outlines["ofMessage"] = (message) => {
  const { _tag, job, run, ...rest }: Omit<Outline, "shape"> & typeof message = message
  return { job, run, shape: { _tag, ...rest, ..._tag === "Write" && { number: 0 } } }
}

/** Whether it makes no difference to a body if its own run has written an entry, or an earlier one. A result does make one. */
const isRedone = (entry: Entry): boolean =>
  isArrival(entry) || entry.kind === "begin" || entry.kind === "received" ||
  (entry.kind === "sleep" && entry.turn === null) || (entry.kind === "calls" && entry.name !== compensations)

/** Goes through the exchanges of a run, and keeps what that run remembers of them. */
class Memory {
  run: number | undefined = undefined
  writes = 0
  readonly events: Array<number> = []
  readonly history: Array<Entry> = []
  /** The length of the history when the body began. */
  firstLength: number | undefined = undefined
  /** True if the last answer has only said that the history has further entries. */
  isBehind = false
  /** All that the run has been told, but for the arrivals. */
  steps: Array<unknown> = []
  /** The part of that which the user's code has been told. */
  private readonly told: Array<unknown> = []
  private readonly unfinished = new Set<string>()
  private ownLength = 0
  /** True while it has done one thing at a time. */
  private isSequential = true
  /** The number of steps before a rest that was refused, if the run has only read arrivals since. */
  private beforeRefusal: number | undefined = undefined

  add({ answer, isAlone, message, other, place }: Exchange): void {
    const { beforeRefusal, history, steps } = this
    const fields = Object(answer)
    this.beforeRefusal = undefined
    this.isBehind = isAlone && (message?._tag === "Rest" ? answer : fields.isExact) === false
    this.isSequential &&= isAlone
    // another fiber may have been waiting for an arrival, within an activity, which records no turn
    if (!isAlone) steps.push({ place, length: history.length })
    const shape = message && ofMessage(message).shape
    if (answer === null) return this.tell([shape, answer])
    switch (message?._tag) {
      case "Begin":
        this.run = fields.run
        steps.push({ ...fields, run: 0, page: null })
        return this.learn(fields.page)
      case "Read":
        if (isAlone && fields.entries.every(isArrival)) this.beforeRefusal = beforeRefusal
        return this.learn(fields)
      case "Write": {
        const { entries, from, ...rest } = Object(shape)
        this.writes++
        // a write makes the run active again, so the refusal has left no trace
        if (isAlone && beforeRefusal !== undefined) steps.length = beforeRefusal
        steps.push([rest, entries])
        return fields.isExact ? this.learn({ entries, event: fields.event, length: from + entries.length }) : undefined
      }
      default:
        if (!this.isBehind) return this.tell(other ?? [shape, answer])
        this.beforeRefusal = beforeRefusal ?? steps.length
        steps.push(shape)
    }
  }

  private tell(step: unknown): void {
    this.steps.push(step)
    this.told.push([this.ownLength, step])
  }

  private learn({ entries, event, length }: Page): void {
    const { firstLength, history, unfinished } = this
    const own = entries.filter((entry) => !isArrival(entry))
    for (const { kind, name, number } of own) {
      if (kind === "begin") unfinished.add(name)
      if (kind === "activity") unfinished.delete(keys.activity(name, number))
      if (kind === "interrupt" || kind === "resume") this.isSequential = false
    }
    this.steps.push(this.ownLength += own.length)
    for (const entry of entries) history.push(entry)
    if (history.length < length) return
    this.events.push(event)
    if (firstLength === undefined) return void (this.firstLength = length)
    if (!this.isSequential || unfinished.size > 0 || own.at(-1)?.kind !== "activity" || own.at(-1)!.turn === null) {
      return
    }
    // All work of earlier runs is done. The body can still tell which activities it has replayed, if they set its variables.
    this.steps = [history.slice(0, firstLength).filter((entry) => !isRedone(entry)).length, ...this.told]
  }
}

const ofRun: Outlines["ofRun"] = (exchanges) => {
  const memory = new Memory()
  for (const [at, exchange] of exchanges.entries()) if (exchanges[at + 1]?.isRetry !== true) memory.add(exchange)
  const { events, firstLength, history, isBehind, run, steps, writes } = memory
  // `Workflow.suspend` does not wait if anything has come since the body began
  const hasNews = history.slice(firstLength).some((entry) => isArrival(entry) || entry.kind === "signal")
  return {
    run,
    events,
    shape: [steps, inNormalOrder(history), hasNews],
    next: isBehind ? new Read({ from: history.length }) : undefined,
    renumber: (message) =>
      "run" in message
        ? { ...message, _tag: message._tag, run, ...message._tag === "Write" && { number: writes + 1 } }
        : message
  }
}

export const outlines: Outlines = {
  ofActor,
  ofMessage,
  ofRun,
  // a late `Begin` is like a repeated one, which `repeatable` leaves out
  forgettable: ["Begin", "Read", "Look"],
  retryMillis: firstMillis
}
