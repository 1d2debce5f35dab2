/**
 * Makes a dead letter of a signal that has no effect, such as a "paid" after a "pending", or after the refund. Its sender gets no
 * error, because a provider would then repeat its webhook for days.
 */
import * as Effect from "effect/Effect"
import { digestOf } from "../payloads.js"
import { subjectOf } from "../transitions.js"
import { quote } from "./data.js"
import { Dropped, type Signal } from "./declaration.js"
import { addDeadLetter, droppedSignal } from "./letters.js"
import type { Step } from "./Step.js"

/** The state and the mark of an execution remember this many of the latest signals. */
const maxHeard = 8

/** A dead letter has only the beginning of a longer value. */
const maxValueLength = 2_000

const remedy = "If it reports something that has happened, such as a payment, settle that by hand. Then discard this " +
  "dead letter. A retry does not deliver it"

const digestOfSignal = (name: string, exit: string): string => digestOf([name, JSON.parse(exit)])

/** Remembers a signal. Returns false if it is known. */
export const hear = (step: Step, { exit, name }: Signal): boolean => {
  const { mark } = step
  const digest = digestOfSignal(name, exit)
  const earlier = (mark ?? step.state).heard ?? []
  if (earlier.includes(digest)) return false

  const heard = [...earlier, digest].slice(-maxHeard)
  if (mark === undefined) step.set({ heard })
  else step.leaveMark({ ...mark, heard })
  return true
}

/** Returns the exit that a deferred has got, if the history has one from this position on. */
const firstExitOf = (step: Step, name: string, from = 0): Effect.Effect<string | undefined> =>
  Effect.flatMap(step.page(from), ({ entries }) => {
    const found = entries.find((one) => one.kind === "signal" && one.name === name)
    return found !== undefined || entries.length === 0
      ? Effect.succeed(found?.value)
      : firstExitOf(step, name, from + entries.length)
  })

const report = (
  { self, state }: Step,
  { exit, name }: Pick<Signal, "exit" | "name">,
  reason: string,
  first?: string
) => {
  const cause = `${droppedSignal}${subjectOf(self.id, state.key)} ${reason}. ${remedy}`
  const message = new Dropped({
    name,
    exit: exit.slice(0, maxValueLength),
    first: first?.slice(0, maxValueLength),
    cause
  })
  addDeadLetter(self, message, cause)
}

/** Call it for a signal whose deferred has a value, or whose execution has ended. */
export const drop = Effect.fnUntraced(function*(step: Step, signal: Signal) {
  const { exit, name } = signal
  const { mark, state: { heard = [], status } } = step
  if (heard.includes(digestOfSignal(name, exit))) return
  const first = yield* firstExitOf(step, name)
  if (first !== undefined && digestOfSignal(name, first) === digestOfSignal(name, exit)) return
  if (!hear(step, signal)) return

  const reason = first !== undefined
    ? `has already got ${quote(name)} with another value. That one counts, and is the field \`first\` of this message`
    : mark === undefined
    ? `has ended as ${status} without ${quote(name)}`
    : `has ended as ${mark.status}, and its history is deleted, so it may have ended without ${quote(name)}`
  report(step, signal, reason, first)
})

/** Keeps the dead letter after its retry. The operator would otherwise take the signal for delivered. */
export const dropAgain = ({ self }: Step, message: Dropped): void => void addDeadLetter(self, message, message.cause)
