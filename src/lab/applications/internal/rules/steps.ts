/** The rules of steps: an actor takes a message, and commits the result or loses it in a failover. */
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { placeOf } from "../tasks/perform.js"
import {
  type Address,
  type End,
  type Item,
  type Packed,
  runtimeMark,
  type StepEnd,
  type StepInput,
  textOfBytes
} from "../tasks/Task.js"
import { canonical, keyOf, laneOf, type Pending, type Source, type Step } from "./cells.js"
import { addStamps } from "./clock.js"
import { afterCommit } from "./deadLetters.js"
import { commitJobs, endAttempt, loseAttempts } from "./jobs.js"
import type { Move } from "./Move.js"
import { type Effects, endPart, startTransactions } from "./parts.js"
import { amongReads } from "./queries.js"
import { afterStep, firingOf, nextReminders } from "./reminders.js"
import { afterFailure, postpone, requireNoHold, retriedBy } from "./retries.js"
import { drop, noteEffect, proceed, queueOf, setQueue, stallOf, textOfCall, waitsOf } from "./tasks.js"

export const encoded = (outcome: records.Outcome): string => textOfBytes(records.outcome.encode(outcome))

/** Returns the name of the cell that keeps the answer to a call. */
export const keyNameOf = ({ call: { key, to } }: Pending): string | undefined =>
  key && `${keyOf(to)} ${key.isDerived ? "derived" : "given"} ${key.text}`

const declaredOf = (move: Move, { type }: Address) => move.application.types.get(type)!.type.declared

/** Lets `onWake` run again before the next message, and at once for a singleton. */
export const putToSleep = (move: Move, actor: Address): void => {
  const { onWake, singletons = [] } = declaredOf(move, actor)
  if (onWake === undefined) return
  move.set("wake", keyOf(actor), singletons.includes(actor.id) ? { actor, status: "due" } : undefined)
}

/** Whether an actor is in a step, or waits for the verdict on one. */
export const isBusy = (move: Move, actor: Address): boolean =>
  (move.get("task", keyOf(actor)) ?? move.get("lock", keyOf(actor))) !== undefined

/** Goes on only if the actor can take a message. If it must wake first, that is the whole move. */
export const requireIdle = (move: Move, actor: Address): void => {
  if (isBusy(move, actor)) return move.end("impossible")
  if (declaredOf(move, actor).onWake === undefined) return
  if ((move.get("wake", keyOf(actor))?.status ?? "due") !== "due") return
  beginStep(move, actor, { _tag: "Wake" })
  move.end("made")
}

const itemOf = (source: Source): Item => {
  if (source._tag === "Send") return { _tag: "Send", ...source.send }
  if (source._tag === "Part") return { _tag: "Call", call: source.call }
  if (source._tag !== "Call") return source
  const { call } = source.pending
  return { _tag: "Call", call: { ...call, key: call.key && { ...call.key, text: "" } } }
}

/** Returns the reminders that can fire at the present host of an actor. */
export const remindersOf = (move: Move, actor: Address) =>
  stallOf(move, actor)?.reminders ?? move.get("reminders", keyOf(actor))?.all ?? {}

export const beginStep = (move: Move, actor: Address, source: Source, identity?: string): void => {
  const name = keyOf(actor)
  const scheduled = Object.entries(remindersOf(move, actor))
  const input: StepInput = {
    _tag: "Step",
    actor,
    item: itemOf(source),
    stored: (stallOf(move, actor) ?? move.get("actor", name))?.stored ?? {},
    reminders: Object.fromEntries(
      scheduled.map((
        [name, { delay, due, failures, message, repeat }]
      ) => [name, { delay, due, failures, message, repeat }])
    ),
    now: move.now
  }
  move.runner.findings.reached.add(name)
  move.set("task", name, { input, source, identity })
  move.deed(name)
  settle(move, name, proceed(move, name))
}

/** Ends a step without a commit. Its message runs again, perhaps after others, and its calls keep their keys. */
const loseStep = (move: Move, name: string): string | undefined => {
  const step = move.get("task", name) as Step // it has the name of an actor
  const { identity, input, input: { actor }, source } = step
  const tag = placeOf(input).slice(actor.type.length + 1)
  move.note("fault", actor, `loses its host before its step of ${tag} is stored, so ${tag} runs again`)
  drop(move, name)
  if (
    move.application.outwardTypes.includes(actor.type) && waitsOf(move, step).some(([, { _tag }]) => _tag === "Table")
  ) {
    const stray = move.add("task", `stray ${name} ${tag}`, { ...step, stray: "former owner" })
    move.events.push({ _tag: "Lose", task: name, stray })
  }
  // no call of a stalled actor has left
  if (source._tag === "Send" && stallOf(move, actor) === undefined) {
    const [send, ...rest] = queueOf(move, source.from, actor)
    setQueue(move, source.from, actor, [{ ...send!, identity }, ...rest])
  }
  if (source._tag === "Reminder") {
    const { all } = move.get("reminders", name)!
    move.set("reminders", name, { actor, all: { ...all, [source.name]: { ...all[source.name]!, identity } } })
  }
  return source._tag === "Call" ? move.add("call", source.name, { ...source.pending, identity }) : undefined
}

/** An actor loses its host, and with it its running step and the attempts of all its jobs. */
export const failOver = (move: Move, actor: Address): void => {
  const call = move.get("task", keyOf(actor)) && loseStep(move, keyOf(actor))
  move.events.push({ _tag: "Failover", actor, call })
  if (stallOf(move, actor) !== undefined) move.set("stalled", keyOf(actor), undefined)
  loseAttempts(move, actor)
  putToSleep(move, actor)
}

/** An actor does not wait for its commits. So its next handlers can act on a step that a failover then loses. */
const stall = (move: Move, name: string, end: StepEnd): void => {
  const { input: { actor }, source } = move.get("task", name) as Step // it has the name of an actor
  const { handled: earlier = [] } = stallOf(move, actor) ?? {}
  // only a stored reminder fires
  const reminders = afterStep(move, remindersOf(move, actor), { ...end, reminders: {} }, undefined, false)
  const call = loseStep(move, name)
  const handled = earlier.concat(
    source._tag === "Send"
      ? laneOf(source.from, actor)
      : source._tag === "Call"
      ? keyNameOf(source.pending) ?? call!
      : source._tag === "Part"
      ? source.transaction
      : [],
    end.cancelledJobs.map((job) => `job ${name} :${job}`)
  )
  if (stallOf(move, actor) === undefined) {
    move.note("fault", actor, "goes on at its lost host, as if the step were stored")
  }
  move.events.push({ _tag: "Stall", actor, call })
  move.set("stalled", name, { actor, stored: end.stored, reminders, handled })
  if (source._tag === "Wake") move.set("wake", name, { actor, status: "awake" })
}

/** Gives a call its outcome, or none if that is unknown. */
export const answer = (move: Move, { asker }: Pending, value: string | undefined): void => {
  if (asker !== undefined) settle(move, asker[0], proceed(move, asker[0], { wait: asker[1], value }))
}

const commitCall = (move: Move, { name, pending }: Source & { readonly _tag: "Call" }, end: StepEnd): void => {
  const { asker, call, from, isNotice } = pending
  if (end.key !== undefined) {
    move.set("key", keyNameOf(pending)!, {
      message: call.message,
      outcome: end.key === "outcome" ? end.outcome : undefined
    })
  }
  // a step that has called may have changed others
  if (asker !== undefined && (end.key !== undefined || move.get("task", keyOf(call.to))!.tape!.length > 0)) {
    noteEffect(move, asker[0])
  }
  if (isNotice !== true) return
  const isRepeated = end.crash === undefined && move.fault(["repeated"]) !== undefined
  if (isRepeated) move.note("fault", from, `gets no answer to its call, and will send ${textOfCall(move, call)} again`)
  if (isRepeated || end.crash !== undefined) move.add("call", name, { call, from, isNotice })
}

/** A reminder that leaves its actor as it was could pile up its work forever. */
const hasBacklog = (move: Move, actor: Address, { jobs, sends }: StepEnd): boolean => {
  const isTwice = (to: Address, matches: (message: Packed) => boolean) =>
    queueOf(move, actor, to).filter(({ message }) => matches(message)).length > 1
  const hasTwoResults = () => {
    const retried = Object.keys(remindersOf(move, actor)).filter((name) => name.startsWith(runtimeMark))
    return retried.length + queueOf(move, actor, actor).length > 1
  }
  return sends.some(({ message, to }) => isTwice(to, (other) => String(other) === String(message))) ||
    jobs.some(({ job, name }) =>
      hasTwoResults() ||
      (name === undefined && ["", "'"].every((mark) => move.get("task", `job ${keyOf(actor)} ${job[0]}${mark}`)))
    )
}

const hasWaited = ({ tape }: Step): boolean => tape!.some((entry) => typeof entry === "object")

/** The second run of a handler that has touched nothing else looks like its first. */
const isVisible = (move: Move, step: Step): boolean => hasWaited(step) || move.runner.hasOutputs(step.input, step.tape!)

const commit = (move: Move, name: string, end: StepEnd): void => {
  const step = move.get("task", name) as Step // it has the name of an actor
  const { input: { actor }, source } = step
  // after a step that locks it, an actor does nothing more at its lost host
  const mayStall = !(source._tag === "Part" && !source.isLast && end.vote!.isYes)
  const isOutward = move.application.outwardTypes.includes(actor.type)
  const faults = [...isVisible(move, step) ? ["failover"] : [], ...isOutward && mayStall ? ["stall"] : []]
  const fault = stallOf(move, actor) !== undefined ? "stall" : faults.length > 0 ? move.fault(faults) : undefined
  if (fault !== undefined) {
    move.records.splice(move.records.findLastIndex(({ _tag }) => _tag === "Step"))
    return fault === "stall" && mayStall ? stall(move, name, end) : failOver(move, actor)
  }
  move.events.push({ _tag: "End", task: name })
  if (source._tag === "Part") return endPart(move, step, end, effects)
  takeEffect(move, step, end)
  // a cancelled job may be the asker
  const { source: last } = move.get("task", name)!
  move.set("task", name, undefined)
  if (last?._tag === "Call") answer(move, last.pending, end.outcome)
}

const takeEffect = (move: Move, step: Step, end: StepEnd): void => {
  const { beforeJump, identity, input, input: { actor }, source } = step
  const [name, { keptEvents, maxReminders }] = [keyOf(actor), move.application]
  const { crash, events, jobs, sends, stored, transactions } = end
  const fired = source._tag === "Reminder" ? source.name : undefined
  const retried = retriedBy(end)
  if (fired !== undefined && retried === undefined && maxReminders < Infinity) {
    const isIdle = !isVisible(move, step) && !move.isTimed && sends.length + jobs.length + transactions.length === 0 &&
      canonical(stored) === canonical(input.stored)
    if (!isIdle && move.count(`reminders ${name}`) > maxReminders) return move.end("cut")
  }
  const before = move.get("reminders", name)?.all ?? {}
  for (const [one, { delay = Infinity, due }] of Object.entries(before)) {
    const isKept = end.keptReminders.includes(one) ||
      (delay === Infinity && move.application.clock !== "stored" && end.reminders[one]?.due === due)
    if (one === fired || isKept) continue
    move.postponed.push([firingOf(name, one), delay, !Object.hasOwn(end.reminders, one)])
    move.overtakes ||= nextReminders(before).includes(one)
  }
  const set = afterStep(move, before, end, fired, source._tag === "Wake", beforeJump)
  const all = retried === undefined ? set : { ...set, [retried]: afterFailure(move, name, set[retried]!) }
  const isBeat = fired !== undefined && maxReminders === Infinity && !hasWaited(step) &&
    canonical([stored, all]) === canonical([input.stored, before])
  if (isBeat && hasBacklog(move, actor, end)) {
    move.runner.findings.bounds.add(`${placeOf(input)} does not repeat while two of its sends, jobs or results wait`)
    return move.end("impossible")
  }
  addStamps(move, Object.keys(end.reminders).map((one) => all[one]!.due))
  afterCommit(move, input, source, end, identity)
  amongReads(move, actor, () => {
    move.set("reminders", name, Object.keys(all).length === 0 ? undefined : { actor, all })
    move.set("actor", name, Object.values(stored).every((part) => part === undefined) ? undefined : { actor, stored })
  })
  if (events.length > 0 && keptEvents.includes(actor.type)) {
    move.set("events", name, [...move.get("events", name) ?? [], ...events])
  }
  if (end.isDeleted && keptEvents.includes(actor.type)) move.set("count", `deleted events ${name}`, stored.lastEvent)
  if (source._tag === "Send") setQueue(move, source.from, actor, queueOf(move, source.from, actor).slice(1))
  for (const { message, to } of sends) setQueue(move, actor, to, [...queueOf(move, actor, to), { message }])
  if (source._tag === "Wake") {
    move.set("wake", name, crash === undefined ? { actor, status: "awake" } : { actor, status: "failed", identity })
  } else if (end.isDeleted) putToSleep(move, actor)
  if (end.isDeadLetter) requireNoHold(move, input, source)
  if (end.isDeadLetter) {
    const event = crash === undefined || retried !== undefined
      ? "cancels or replaces a job whose result has crashed, which makes that result a dead letter"
      : `becomes a dead letter: ${crash}`
    move.report("dead letters", `${placeOf(input)} ${event}`)
  } else if (crash !== undefined && retried === undefined && !end.isPassedOn) {
    move.report("crashes", `${placeOf(input)} crashes: ${crash}`)
  }
  if (source._tag === "Call") commitCall(move, source, end)
  commitJobs(move, actor, end)
  startTransactions(move, actor, end)
}

export const effects: Effects = { answer, takeEffect }

/** Lets the end of a task take effect. */
export const settle = (move: Move, name: string, end: End | undefined): void => {
  if (end === undefined) return
  if ("misuse" in end && end.misuse !== undefined) {
    move.report("refused calls", `${placeOf(move.get("task", name)!.input)} is refused: ${end.misuse}`)
    return move.set("task", name, undefined)
  }
  if (end._tag === "Step") return end.isPostponed ? postpone(move, name, end) : commit(move, name, end)
  const { input } = move.get("task", name)!
  if (input._tag !== "Client") return endAttempt(move, name, end, () => failOver(move, input.actor))
  move.set("task", name, undefined)
  move.events.push({ _tag: "End", task: name })
  if (end._tag === "Failed") move.report("failed clients", `the client ${input.name} fails: ${end.detail}`)
}
