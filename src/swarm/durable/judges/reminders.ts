/**
 * The laws of reminders. A reminder fires only while it is set, never early, and once for each of its times. After the
 * healing, each one that is still set fires.
 */
import type { Execution } from "../History.js"
import { type Cell, describe, nameOf, type Operation, type Timing } from "../Script.js"
import { day, minute } from "../Setting.js"
import type { Chains, Finding } from "./Chains.js"

export interface Calendar {
  /** The time of day at the start of the run. */
  readonly beginning: number
  /** The reminder that `onWake` sets. */
  readonly pulse: Timing
  readonly healedAt: number
  /** Whether the hosts had a reason to believe a wrong clock. The times of reminders are not judged then. */
  readonly wasMisled: boolean
}

interface Reminder {
  readonly operation: Operation
  readonly cause: number
  readonly timing: Timing
  due: number
  firedAt: number
}

/** Returns the first time of a reminder after `now`. `due` is an earlier one. */
const nextTime = ({ kind, millis }: Timing, due: number, now: number, { beginning }: Calendar): number =>
  kind === "cron" && millis === day
    ? nextNight(beginning + now) - beginning
    : now + millis - (kind === "cron" ? beginning + now : now - due) % millis

/** Returns the next moment at which the clocks of Berlin reach or pass 02:30 for the first time in a night. */
const nextNight = (now: number): number => {
  const clock = new Intl.DateTimeFormat("en-GB", { timeZone: "Europe/Berlin", timeStyle: "short" })
  for (let midnight = now - now % day;; midnight += day) {
    let time = midnight
    while (clock.format(time) < "02:30") time += 30 * minute
    if (time > now) return time
  }
}

/** Replays the chain of an actor. Returns the reminders that are set at its end. */
function* replay(chains: Chains, cell: Cell, calendar: Calendar): Generator<Finding, ReadonlyArray<Reminder>> {
  const set = new Map<string, Reminder>()
  for (const execution of chains.byCell.get(cell) ?? []) {
    const { actedAt, id: cause, operation: { actions, way } } = execution
    if (way === "reminder" || way === "repetition") yield* fire(chains, set, execution, calendar)
    for (const action of actions) {
      if (action._tag === "Cancel") set.delete(action.name)
      if (action._tag === "Delete") set.clear()
      if (action._tag !== "Remind") continue
      const { name, next: operation, timing } = action
      const due = nextTime(timing, actedAt, actedAt, calendar)
      set.set(name, { operation, cause, timing, due, firedAt: -1 })
    }
  }
  return [...set.values()]
}

function* fire(
  chains: Chains,
  set: Map<string, Reminder>,
  execution: Execution,
  calendar: Calendar
): Iterable<Finding> {
  const { cause, id, operation, startedAt } = execution
  const found = [...set].find(([, one]) => one.operation === operation && one.cause === cause)
  // a dead letter returns as a send, at any time
  const isResent = chains.history.dead.has(operation)
  if (found === undefined) {
    if (!isResent) yield ["a reminder fires only while it is set", `execution ${id} of ${describe(operation)}`]
    return
  }
  const [name, reminder] = found
  if (startedAt < reminder.due && !isResent && !calendar.wasMisled) {
    yield ["no reminder is early", `execution ${id} of ${describe(operation)} is due at ${reminder.due} ms`]
  }
  if (operation.way === "reminder") set.delete(name)
  reminder.firedAt = startedAt
  reminder.due = nextTime(reminder.timing, reminder.due, startedAt, calendar)
}

const pulsesOf = (chains: Chains, cell: Cell): ReadonlyArray<number> =>
  (chains.byCell.get(cell) ?? []).flatMap(({ operation, startedAt }) => operation.way === "pulse" ? startedAt : [])

export function* judgeReminders(chains: Chains, calendar: Calendar): Iterable<Finding> {
  const { pulse, wasMisled } = calendar
  for (const cell of chains.byCell.keys()) {
    yield* replay(chains, cell, calendar)
    const times = wasMisled ? [] : pulsesOf(chains, cell)
    // a late pulse may be just before the next one, but not just before two
    const extra = times.findIndex((time, i) =>
      pulse.kind === "cron"
        ? i > 0 && time < nextTime(pulse, 0, times[i - 1]!, calendar)
        : i > 1 && time - times[i - 2]! < pulse.millis
    )
    if (extra >= 0) yield ["no reminder is early", `the pulse of ${nameOf(cell)} at ${times[extra]} ms`]
  }
}

export function* missingReminders(chains: Chains, calendar: Calendar): Iterable<Finding> {
  const { healedAt } = calendar
  for (const cell of chains.byCell.keys()) {
    const steps = replay(chains, cell, calendar)
    let step = steps.next()
    while (step.done !== true) step = steps.next()
    for (const { firedAt, operation } of step.value) {
      if (firedAt < healedAt) yield ["reminders fire", describe(operation)]
    }
    if (cell.type === "Sentinel" && (pulsesOf(chains, cell).at(-1) ?? -1) < healedAt) {
      yield ["a reminder of onWake fires", nameOf(cell)]
    }
  }
}
