/**
 * Makes a dead letter of a signal that has no effect, such as a "paid" after a "pending", or after the refund. Its sender gets no
 * error, because a provider would then repeat its webhook for days.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { hasHadEffect3 } from "../../../actors/internal/deploys/workflowEditions.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { addDeadLetter } from "../../../actors/internal/step/deadLetters.js"
import { mayBeSame, oldFormsOf } from "../effect3/likeness.js"
import { digestOf } from "../payloads.js"
import { subjectOf } from "../transitions.js"
import { keys, quote } from "./data.js"
import { type CutOff, Dropped, type Signal } from "./declaration.js"
import type { Step } from "./Step.js"

/** The state and the mark of an execution remember this many of the latest signals. */
const maxHeard = 8

/** The state follows this many unread signals at once. */
const maxUnread = 16

/** A dead letter has only the beginning of a longer value. */
const maxValueLength = 2_000

const remedy = "If it reports something that has happened, such as a payment, settle that by hand. Then discard this " +
  "dead letter. A retry does not deliver it"

const digestOfSignal = (name: string, exit: string): string => digestOf([name, JSON.parse(exit)])

/** Remembers a signal. Returns false if it is known. */
const hear = (step: Step, { exit, name }: Signal): boolean => {
  const { mark } = step
  const digest = digestOfSignal(name, exit)
  const earlier = (mark ?? step.state).heard ?? []
  if (earlier.includes(digest)) return false

  const heard = [...earlier, digest].slice(-maxHeard)
  if (mark === undefined) step.set({ heard })
  else step.leaveMark({ ...mark, heard })
  return true
}

/** Call it just before the entry of a signal is appended. */
export const onAccepted = (step: Step, signal: Signal): void => {
  const { length: position, unread = [] } = step.state
  const hash = hashed(keys.deferred(signal.name))
  hear(step, signal)
  if (unread.length < maxUnread) step.set({ unread: [...unread, { hash, position }] })
}

export const onRead = (step: Step, key: string): void => {
  const { unread } = step.state
  if (unread === undefined) return
  const rest = unread.filter(({ hash }) => hash !== hashed(key))
  step.set({ unread: rest.length === 0 ? undefined : rest })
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
  const cause = `a signal had no effect, because ${subjectOf(self.id, state.key)} ${reason}. ${remedy}`
  const message = new Dropped({
    name,
    exit: exit.slice(0, maxValueLength),
    first: first?.slice(0, maxValueLength),
    cause
  })
  addDeadLetter(self, message, cause)
}

/** Returns whether a signal repeats one that Effect 3 has written in another form. Either may be the old one. */
const repeatsAcrossEditions = (step: Step, { exit, name }: Signal, first: string | undefined): boolean => {
  const { circumstances: { env, mode }, mark, state } = step
  if (mode.outside(hasHadEffect3)?.(env) !== true) return false
  if (first !== undefined && (mayBeSame(first, exit) || mayBeSame(exit, first))) return true
  const { heard = [] } = mark ?? state
  return heard.length > 0 && oldFormsOf(exit).some((form) => heard.includes(digestOf([name, form])))
}

/** Call it for a signal whose deferred has a value, or whose execution has ended. */
export const drop = Effect.fnUntraced(function*(step: Step, signal: Signal) {
  const { exit, name } = signal
  const { mark, state: { heard = [], status } } = step
  if (heard.includes(digestOfSignal(name, exit))) return
  const first = yield* firstExitOf(step, name)
  if (first !== undefined && digestOfSignal(name, first) === digestOfSignal(name, exit)) return
  if (repeatsAcrossEditions(step, signal, first) || !hear(step, signal)) return

  const reason = first !== undefined
    ? `has already got ${quote(name)} with another value. That one counts, and is the field \`first\` of this message`
    : mark === undefined
    ? `has ended as ${status} without ${quote(name)}`
    : `has ended as ${mark.status}, and its history is deleted, so it may have ended without ${quote(name)}`
  report(step, signal, reason, first)
})

/** Call it when a run has ended the execution. */
export const dropUnread = Effect.fnUntraced(function*(step: Step) {
  const { status, unread = [] } = step.state
  step.set({ unread: undefined })
  for (const { position } of unread) {
    const { kind, name, value } = Option.getOrThrow(yield* step.self.collections.history.get(position))
    const reason =
      `has ended as ${status}, and has never read ${quote(name)}. The signal came too late for its wait, ` +
      "or the code has no wait of that name, as after a renaming. A restart of the execution keeps it"
    // an operator may have replaced it
    if (kind === "signal") report(step, { name, exit: value }, reason)
  }
})

/** Keeps a dead letter after its retry. The operator would otherwise take the case for settled. */
export const keepLetter = ({ self }: Step, message: CutOff | Dropped): void =>
  void addDeadLetter(self, message, message.cause)
