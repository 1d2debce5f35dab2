/** The dead letters that an operator can still retry. One that would need `force` is forgotten, unless the check forces. */
import { jobMarkOf } from "../../../../durable/actors/internal/rows/origins.js"
import { type Address, runtimeMark, type StepEnd, type StepInput } from "../tasks/Task.js"
import { keyOf, type Letter, type Source } from "./cells.js"
import type { Move } from "./Move.js"
import { senderOf } from "./tasks.js"

/** Work that dies again and again would otherwise have endless states. */
const maxLetters = 3

const lettersOf = (move: Move, actor: Address): ReadonlyArray<Letter> =>
  move.application.allow.includes("dead letters") ? move.get("letters", keyOf(actor))?.all ?? [] : []

export const setLetters = (move: Move, actor: Address, all: ReadonlyArray<Letter>): void =>
  move.set("letters", keyOf(actor), all.length === 0 ? undefined : { actor, all })

export const addLetter = (move: Move, actor: Address, letter: Letter): void => {
  if (!move.application.allow.includes("dead letters") || move.get("count", "resends") === undefined) return
  const all = lettersOf(move, actor)
  if (all.length < maxLetters) setLetters(move, actor, [...all, letter])
  else move.runner.findings.bounds.add(`an operator retries only the first ${maxLetters} dead letters of an actor`)
}

/** Returns what the message of a step would be as a dead letter. */
const letterOf = ({ reminders }: StepInput, source: Source): Letter | undefined => {
  if (source._tag === "Wake") return undefined
  if (source._tag === "Reminder") {
    const [{ name }, { message }] = [source, reminders[source.name]!]
    // the name of a result that waits ends with the mark of its job
    return name.startsWith(runtimeMark)
      ? { message, isResult: true, jobMark: name.split("/")[2] }
      : { message, reminder: name }
  }
  const from = senderOf(source)
  const sender = typeof from === "object" ? from : undefined
  if (source._tag === "Call") return { message: source.pending.call.message, sender }
  if (source._tag === "Part") return { message: source.call.message, sender }
  const { isResult, jobName, letter, message } = source.send
  if (letter !== undefined) return letter
  return isResult === true ? { message, isResult, jobMark: jobName && jobMarkOf(jobName) } : { message, sender }
}

/** Follows a step that commits: it may pass the dead letters of its actor, or become one. Call it before its reminders change. */
export const afterCommit = (move: Move, input: StepInput, source: Source, end: StepEnd, identity?: string): void => {
  const [{ actor }, own] = [input, letterOf(input, source)]
  const isRetried = Object.values(end.reminders).some(({ failures }) => failures !== undefined)
  // a result that waits becomes a dead letter when its job is cancelled or replaced, and always needs `force`
  for (const name of move.application.forceResends ? Object.keys(input.reminders) : []) {
    const isGone = !end.keptReminders.includes(name) && !(source._tag === "Reminder" && source.name === name)
    if (!name.startsWith(runtimeMark) || !isGone) continue
    const { identity: earlier } = move.get("reminders", keyOf(actor))!.all[name]!
    addLetter(move, actor, { ...letterOf(input, { _tag: "Reminder", name })!, identity: earlier })
  }
  const before = lettersOf(move, actor)
  const isOfSender = ({ sender }: Letter) =>
    sender !== undefined && own?.sender !== undefined && keyOf(sender) === keyOf(own.sender)
  const place = before.findIndex((one) => one.isResent === true && isOfSender(one))
  if (end.isDeadLetter && end.crash !== undefined && !isRetried && own !== undefined) {
    const letter = { ...own, identity }
    return place < 0 ? addLetter(move, actor, letter) : setLetters(move, actor, before.with(place, letter))
  }
  if (before.length === 0 || (end.crash !== undefined && !isRetried)) return
  const isPassed = ({ jobMark, reminder }: Letter, at: number): boolean =>
    (isOfSender(before[at]!) && (place < 0 || at < place)) ||
    (reminder !== undefined && (end.isDeleted || end.withdrawnReminders.includes(reminder))) ||
    (jobMark !== undefined && (jobMark === own?.jobMark || end.cancelledJobs.map(jobMarkOf).includes(jobMark)))
  const isVoid = ({ jobName }: Letter) => jobName !== undefined && end.cancelledJobs.includes(jobName)
  setLetters(
    move,
    actor,
    before.filter((one, at) => at !== place && !isVoid(one) && (move.application.forceResends || !isPassed(one, at)))
  )
}
