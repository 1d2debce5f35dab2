/** Compares the runs of one task at other times, and with another order of its fibers. */
import * as Record from "effect/Record"
import { inspect, isDeepStrictEqual, types as kinds } from "node:util"
import { outcome, type Value } from "../../../../durable/internal/rows/records.js"
import type { ActorType } from "../../../../durable/internal/schemas/ActorType.js"
import type { Kind } from "../../../../durable/internal/schemas/manifests.js"
import { type Application, startTime } from "../Application.js"
import type { View } from "../types.js"
import {
  type Address,
  bytesOf,
  type Call,
  type Entry,
  type Input,
  pack,
  type Packed,
  type Run,
  textOfBytes,
  unpack,
  type Wait
} from "./Task.js"

const dayMillis = 86_400_000
const yearMillis = 365 * dayMillis
/** A task that only stores the time does the same at these distances from the start. */
export const probeMillis = [-20 * yearMillis, 61_001, 4.6 * dayMillis, 20.5 * yearMillis]
/** From a second to two years. They find a window, such as a grace period. */
export const denseMillis = Array.from({ length: 100 }, (_, i) => Math.round(1_000 * 1.2 ** i))
/** These add each hour of the day, each day of a week and of a month, and further years. */
export const calendarMillis = [
  ...Array.from({ length: 31 }, (_, i) => i * dayMillis + i % 24 * 3_600_000),
  ...denseMillis,
  ...Array.from({ length: 8 }, (_, i) => (i + 3) * yearMillis)
]
/** A deadline that is still ahead in production may be before the start of the clock, but it is after this. */
export const earlyTime = Date.UTC(2025, 0, 1)
/** Each has many digits, and the two in the middle take the same branch. */
export const probeFractions = [Math.PI / 1e5, Math.LOG10E, Math.PI / 7, 1 - Math.E / 1e5]
const units = [1e-6, 1e-3, 1, 1_000, 60_000, 3_600_000, dayMillis]

const messageOf = ({ types }: Application, to: Address, message: Packed): unknown => {
  const { type } = types.get(to.type)!
  return type.read("message", unpack(type, message), undefined)
}

/** Returns what a run does, without its dates. The parts with odd indices are numbers. */
export const shapeOf = (application: Application, input: Input, run: Run): ReadonlyArray<string> => {
  const { end, outputs, question, records, waits } = run
  const decoded = (one: { readonly _tag: string; readonly call?: Call }) =>
    one.call ? { ...one.call, message: messageOf(application, one.call.to, one.call.message) } : one
  const steps = records.filter((record) => record._tag === "Step").map((step) => [
    [step.outcome, step.after, step.answer, step.rows, step.sends, step.events, step.isDeleted],
    [step.cancelledReminders, step.reminders.map(({ message, name }) => [name, message])],
    [step.cancelledJobs, step.jobs.map(({ job, name }) => [name, job])]
  ])
  const result = end?._tag === "Succeeded" && input._tag === "Job" && end.result &&
    messageOf(application, input.actor, end.result)
  const all = [end?._tag, result, question, steps, outputs.map(decoded), waits.map(([, wait]) => decoded(wait))]
  return inspect(all, {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    breakLength: Infinity,
    compact: true
  })
    .replaceAll(/\d{4}-\d\d-\d\d([T ][\d:.]+(Z|[-+][\d:]+)?)?|\n\s+at [^{\n]*/g, "").split(/(-?\d+(?:\.\d+)?)/)
}

/** Whether two runs differ only in dates, and in numbers that have moved by `millis` in some unit. */
const isOnlyShifted = (
  application: Application,
  input: Input,
  run: Run,
  other: Run,
  millis: number
): boolean => {
  const [one, two] = [shapeOf(application, input, run), shapeOf(application, input, other)]
  const hasMoved = (from: number, to: number) =>
    units.some((unit) => {
      const distance = Math.abs(millis) / unit
      return Math.abs(Math.abs(to - from) - distance) <= 1 + distance / 1e6 && (distance > 2 || Math.abs(from) > 1e4)
    })
  return one.length === two.length &&
    one.every((part, i) => part === two[i] || (i % 2 === 1 && hasMoved(Number(part), Number(two[i]))))
}

/** A stored clock makes all times equal, so it would hide that these differ between two attempts. */
export const namesOf = ({ end, outputs, records, waits }: Run): unknown => [
  [...outputs, ...waits.map(([, wait]) => wait)].map((one) =>
    "call" in one ? [one.call.to, one.call.key] : "key" in one && one.key
  ),
  end?._tag === "Step" &&
  [end.sends.map(({ to }) => to), end.jobs.map(({ name }) => name), end.cancelledJobs, Object.keys(end.reminders)],
  records.map((record) => record._tag === "Step" && record.rows.map(({ key }) => key))
]

/** Returns what the order of the new reminders follows from. */
const scheduleOf = ({ end }: Run): unknown => {
  const all = Object.values(end?._tag === "Step" ? end.reminders : {}).filter(({ isRepetition }) => !isRepetition)
  const dates = all.filter(({ delay, repeat }) => delay === undefined && repeat === undefined)
  return [all.map(({ delay }) => delay), dates.map((one) => dates.map(({ due }) => due < one.due))]
}

export const decides = "does more with the time than store it. Give `clock` the durations that matter to it, such as " +
  "`clock: [\"1 day\"]`"

/** Says why a task needs a clock that moves, if the `other` run at a distance of `millis` shows that. */
export const useOfTime = (application: Application, input: Input, run: Run, other: Run, millis: number) =>
  !isOnlyShifted(application, input, run, other, millis) || !isDeepStrictEqual(scheduleOf(run), scheduleOf(other))
    ? decides
    : isDeepStrictEqual(namesOf(run), namesOf(other))
    ? undefined
    : "makes a key, an id or a name from the time. Let the clock move, as with `clock: [\"1 second\"]`"

type Restamp = <A>(value: A) => A

const isStamp = (millis: number): boolean => Math.abs(millis - startTime) < 2 * yearMillis

/** Dates, milliseconds and seconds, also as parts of an id. */
const stampsInText = /\d{4}-\d\d-\d\d(T[\d:.]{12}Z)?|1[89]\d{11}|(?<!\d)\d{10}(?!\d)/g

/** `next` returns the distance for a timestamp. A field moves only when it is read. */
const moved = (value: unknown, next: (stamp: number) => number): unknown => {
  if (typeof value === "number") {
    const millis = value * 1_000
    return isStamp(value) ? value + next(value) : isStamp(millis) ? value + Math.floor(next(millis) / 1_000) : value
  }
  if (typeof value === "string") {
    return value.replace(stampsInText, (text) => {
      if (!text.includes("-")) return String(moved(Number(text), next)).padStart(text.length, "0")
      const millis = Date.parse(text)
      return isStamp(millis) ? new Date(millis + next(millis)).toISOString().slice(0, text.length) : text
    })
  }
  if (typeof value !== "object" || value === null) return value
  if (kinds.isDate(value)) return new Date(Number(moved(value.getTime(), next)))
  if (Array.isArray(value)) return value.map((part) => moved(part, next))
  if (kinds.isMap(value)) return new Map(Array.from(value, ([key, part]) => [key, moved(part, next)]))
  if (ArrayBuffer.isView(value) || Object.keys(value).length === 0) return value
  const members = Object.entries(value).map(([key, part]) => {
    let copy: unknown
    return [key, { get: () => copy ??= moved(part, next), set: (other: unknown) => copy = other, enumerable: true }]
  })
  return Object.create(Object.getPrototypeOf(value), Object.fromEntries(members))
}

/**
 * Yields results of `use` with moved timestamps, and nothing if it reads none. Each round moves those whose number has a
 * certain bit, so any two of them move apart in some round.
 */
export function* restampings<A>(use: (restamp: Restamp) => A, seen?: Set<number>) {
  for (let bit = 1;; bit *= 2) {
    for (const millis of probeMillis) {
      let count = 0
      const next = (stamp: number): number => {
        seen?.add(stamp)
        return (++count & bit) === 0 ? 0 : millis
      }
      const result = use((value) => moved(value, next) as never) // it is a copy
      if (count < bit) return
      yield [result, millis] as const
    }
  }
}

export const restampedView = (view: View, restamp: Restamp): View => ({
  ...view,
  stateOf: (type, id) => restamp(view.stateOf(type, id)),
  rowsOf: (type, id, name) => restamp(view.rowsOf(type, id, name)),
  eventsOf: (type, id) => restamp(view.eventsOf(type, id)),
  entriesOf: (table) => restamp(view.entriesOf(table))
})

const copier = (type: ActorType, restamp: Restamp) => (kind: Kind, value: Packed): Packed => {
  try {
    return pack(type.write(kind, value[0], restamp(type.read(kind, unpack(type, value), undefined))))
  } catch { // its Schema allows no such value
    return value
  }
}

/** Moves the timestamps in what a table or an actor has answered. */
export const restampedEntry = (
  { types }: Application,
  entry: Entry,
  wait: Wait | undefined,
  restamp: Restamp
): Entry => {
  if (typeof entry !== "object" || entry.value === undefined) return entry
  if (wait?._tag === "Table") return { ...entry, value: JSON.stringify(restamp(JSON.parse(entry.value))) }
  if (wait?._tag !== "Call" && wait?._tag !== "Poll") return entry
  const { type } = types.get((wait._tag === "Call" ? wait.call : wait).to.type)!
  const copy = (kind: Kind, value: Value) => unpack(type, copier(type, restamp)(kind, pack(value)))
  const one = outcome.decode(bytesOf(entry.value))
  const other = one._tag === "Success" || one._tag === "Failure"
    ? { ...one, value: copy(one._tag === "Success" ? "success" : "failure", one.value) }
    : one._tag === "Events"
    ? { ...one, values: one.values.map((value) => copy("event", value)) }
    : one
  return { ...entry, value: textOfBytes(outcome.encode(other)) }
}

export const restampedInput = ({ types }: Application, input: Input, restamp: Restamp): Input => {
  if (input._tag === "Client") return input
  const copy = copier(types.get(input.actor.type)!.type, restamp)
  if (input._tag === "Job") return { ...input, job: copy("message", input.job) }
  const withCopy = <A extends { readonly message: Packed }>(one: A): A => ({
    ...one,
    message: copy("message", one.message)
  })
  const { item, reminders, stored: { rows, state } } = input
  return {
    ...input,
    item: item._tag === "Call" ? { ...item, call: withCopy(item.call) } : item._tag === "Send" ? withCopy(item) : item,
    reminders: Record.map(reminders, withCopy),
    stored: {
      ...input.stored,
      state: state && copy("state", ["", state])[1],
      rows: rows && Record.map(rows, (all, name) => Record.map(all, (row) => copy("collection", [name, row])[1]))
    }
  }
}

const sorted = <A>(all: ReadonlyArray<A>, by: (one: A) => unknown = (one) => one): ReadonlyArray<A> =>
  all.toSorted((a, b) => JSON.stringify(by(a)).localeCompare(JSON.stringify(by(b))))

/** Returns what a run does, without the orders that nobody else can see. */
export const unordered = ({ end, outputs, waits }: Run): unknown => [
  end?._tag === "Step"
    ? {
      ...end,
      sends: sorted(end.sends, ({ to }) => to),
      jobs: sorted(end.jobs),
      cancelledJobs: sorted(end.cancelledJobs)
    }
    : end,
  sorted(outputs),
  sorted(waits.map(([, wait]) => wait._tag === "Call" ? [wait.call.to, wait.call.message] : wait))
]
