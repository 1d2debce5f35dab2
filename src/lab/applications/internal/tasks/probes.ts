/** Compares the runs of one task at other times, and with another order of its fibers. */
import { inspect, isDeepStrictEqual } from "node:util"
import type { Application } from "../Application.js"
import { type Address, type Call, type Input, messagesOf, type Packed, type Run, unpack } from "./Task.js"

/** Each has many digits, and the two in the middle take the same branch. */
export const probeFractions = [Math.PI / 1e5, Math.LOG10E, Math.PI / 7, 1 - Math.E / 1e5]
const units = [1e-6, 1e-3, 1, 1_000, 60_000, 3_600_000, 86_400_000]

const messageOf = ({ types }: Application, to: Address, message: Packed): unknown => {
  const { type } = types.get(to.type)!
  return type.read("message", unpack(type, message), undefined)
}

const texts = new WeakMap<Run, string>()

const textOfRun = (application: Application, input: Input, run: Run): string => {
  const { end, outputs, question, records, waits } = run
  const decodedCall = (call: Call) => ({
    ...call,
    parts: undefined,
    message: messagesOf(call).map(({ message, to }) => [to, messageOf(application, to, message)])
  })
  const decoded = (one: { readonly _tag: string; readonly call?: Call }) => one.call ? decodedCall(one.call) : one
  const started = end?._tag === "Step" && input._tag === "Step" &&
    end.transactions.map(({ call, outcomes: { onAbort, onCommit, onFailure } }) => [
      decodedCall(call),
      onFailure.map(([tag]) => tag),
      [onCommit, onAbort, ...onFailure.map(([, one]) => one)].map((one) => messageOf(application, input.actor, one))
    ])
  const steps = records.filter((record) => record._tag === "Step").map((step) => [
    [step.outcome, step.after, step.answer, step.rows, step.sends, step.events, step.isDeleted],
    [step.cancelledReminders, step.reminders.map(({ message, name }) => [name, message])],
    [step.cancelledJobs, step.jobs.map(({ job, name }) => [name, job])]
  ])
  const result = end?._tag === "Succeeded" && input._tag === "Job" && end.result &&
    messageOf(application, input.actor, end.result)
  const all = [
    end?._tag,
    result,
    question,
    steps,
    started,
    outputs.map(decoded),
    waits.map(([, wait]) => decoded(wait))
  ]
  return inspect(all, {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    breakLength: Infinity,
    compact: true
  })
}

const numberOfDate = (text: string): string =>
  text.endsWith("Z") ? String(Date.parse(text)) : text.length === 10 ? text.replaceAll("-", "") : ""

const duesOf = ({ end }: Run): string =>
  Object.values(end?._tag === "Step" ? end.reminders : {})
    .map(({ due, failures, repeat }) => (failures ?? repeat) === undefined ? ` is due at ${due}` : "").join("")

/**
 * Returns what a run does. The parts with odd indices are numbers. Dates and the times of reminders are left out, or become
 * numbers `withDates`.
 */
export const shapeOf = (application: Application, input: Input, run: Run, withDates = false): ReadonlyArray<string> =>
  (texts.get(run) ?? texts.set(run, textOfRun(application, input, run)).get(run)!)
    .replaceAll(
      /\d{4}-\d\d-\d\d([T ][\d:.]+(Z|[-+][\d:]+)?)?|\n\s+at [^{\n]*/g,
      (text) => withDates ? numberOfDate(text) : ""
    )
    .concat(withDates ? duesOf(run) : "")
    .split(/((?:(?<!\w)-)?\d+(?:\.\d+)?)/)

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

const actorsOf = (call: Call): ReadonlyArray<Address> => messagesOf(call).map(({ to }) => to)

/** A stored clock makes all times equal, so it would hide that these differ between two attempts. */
export const namesOf = ({ end, outputs, records, waits }: Run): unknown => [
  [...outputs, ...waits.map(([, wait]) => wait)].map((one) =>
    "call" in one ? [actorsOf(one.call), one.call.key] : "key" in one && one.key
  ),
  end?._tag === "Step" &&
  [end.sends.map(({ to }) => to), end.jobs.map(({ name }) => name), end.cancelledJobs, Object.keys(end.reminders)],
  end?._tag === "Step" && end.transactions.map(({ call }) => actorsOf(call)),
  records.map((record) => record._tag === "Step" && record.rows.map(({ key }) => key))
]

/** Returns what the order of the new reminders follows from. */
const scheduleOf = ({ end }: Run): unknown => {
  const all = Object.values(end?._tag === "Step" ? end.reminders : {}).filter(({ isRepetition }) => !isRepetition)
  const dates = all.filter(({ delay, repeat }) => delay === undefined && repeat === undefined)
  return [all.map(({ delay }) => delay), dates.map((one) => dates.map(({ due }) => due < one.due))]
}

const remedy = "Remove `clock: \"stored\"`, so that the clock moves"

export const decides = `does more with the time than store it. ${remedy}`

/** Says why a task needs a clock that moves, if the `other` run at a distance of `millis` shows that. */
export const useOfTime = (application: Application, input: Input, run: Run, other: Run, millis: number) =>
  !isOnlyShifted(application, input, run, other, millis) || !isDeepStrictEqual(scheduleOf(run), scheduleOf(other))
    ? decides
    : isDeepStrictEqual(namesOf(run), namesOf(other))
    ? undefined
    : `makes a key, an id or a name from the time. ${remedy}`

const sorted = <A>(all: ReadonlyArray<A>, by: (one: A) => unknown = (one) => one): ReadonlyArray<A> =>
  all.toSorted((a, b) => JSON.stringify(by(a)).localeCompare(JSON.stringify(by(b))))

/** Returns what a run does, without the orders that nobody else can see. */
export const unordered = ({ end, outputs, waits }: Run): unknown => [
  end?._tag === "Step"
    ? {
      ...end,
      sends: sorted(end.sends, ({ to }) => to),
      jobs: sorted(end.jobs),
      transactions: sorted(end.transactions),
      cancelledJobs: sorted(end.cancelledJobs)
    }
    : end,
  sorted(outputs),
  sorted(
    waits.map(([, wait]) => wait._tag === "Call" ? messagesOf(wait.call).map(({ message, to }) => [to, message]) : wait)
  )
]
