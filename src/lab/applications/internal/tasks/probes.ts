/** Compares the runs of one task at other times, and with another order of its fibers. */
import { inspect, types as kinds } from "node:util"
import { type Application, startTime } from "../Application.js"
import { type Address, type Call, type Input, pack, type Packed, type Run, unpack } from "./Task.js"

const dayMillis = 86_400_000
const yearMillis = 365 * dayMillis
/** A task that only stores the time does the same at these distances from the start. */
export const probeMillis = [-20 * yearMillis, 61_001, 4.6 * dayMillis, 20.5 * yearMillis]
const units = [1e-6, 1e-3, 1, 1_000, 60_000, 3_600_000, dayMillis]

const messageOf = ({ types }: Application, to: Address, message: Packed): unknown => {
  const { type } = types.get(to.type)!
  return type.read("message", unpack(type, message), undefined)
}

/** Returns what a run does, without its dates. The parts with odd indices are numbers. */
const shapeOf = (application: Application, input: Input, run: Run): ReadonlyArray<string> => {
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
export const isOnlyShifted = (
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

const moved = (value: unknown, millis: number): unknown => {
  if (value === startTime) return startTime + millis
  if (value === startTime / 1_000) return Math.floor((startTime + millis) / 1_000)
  if (value === new Date(startTime).toISOString()) return new Date(startTime + millis).toISOString()
  if (typeof value !== "object" || value === null) return value
  if (kinds.isDate(value)) return new Date(Number(moved(value.getTime(), millis)))
  if (Array.isArray(value)) return value.map((part) => moved(part, millis))
  if (ArrayBuffer.isView(value) || Object.keys(value).length === 0) return value
  const members = Object.entries(value).map(([key, part]) => [key, { value: moved(part, millis), enumerable: true }])
  return Object.create(Object.getPrototypeOf(value), Object.fromEntries(members))
}

/** Returns the step whose message was stamped at another time, if it has a timestamp. */
export const restamped = (application: Application, input: Input, millis: number): Input | undefined => {
  if (input._tag !== "Step") return undefined
  const { actor, item } = input
  if (item._tag !== "Call" && item._tag !== "Send") return undefined
  const { message: before } = item._tag === "Call" ? item.call : item
  try {
    const value = moved(messageOf(application, actor, before), millis)
    const message = pack(application.types.get(actor.type)!.type.write("message", before[0], value))
    if (message[1] === before[1]) return undefined
    return {
      ...input,
      item: item._tag === "Call" ? { ...item, call: { ...item.call, message } } : { ...item, message }
    }
  } catch { // its Schema allows no such message
    return undefined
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
