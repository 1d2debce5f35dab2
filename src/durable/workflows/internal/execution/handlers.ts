/** What the actor of an execution does with each message. No handler runs code of the application but a payload's Schema. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Tracer from "effect/Tracer"
import { withFiber } from "../../../../actor/internal/fiber.js"
import * as Spans from "../../../../fibers/Spans.js"
import { fromEffect3 } from "../../../../network/codec/effect3/json.js"
import { blockReasonOf } from "../../../../services/internal/storedSentences.js"
import { countedSuffix } from "../../../actors/internal/jobs/callKeys.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { addDeadLetter } from "../../../actors/internal/step/deadLetters.js"
import { draftOf } from "../../../actors/internal/step/self.js"
import { reviewPointer } from "../effect3/routing.js"
import { defectExit, describeExit, hasDefects, interruptedExit, isSuccess, voidExit } from "../exits.js"
import { digestOf, isSamePayload, refusalOfStart } from "../payloads.js"
import { subjectOf } from "../transitions.js"
import { onCutOff, onSuccess } from "./cutOff.js"
import {
  anyKey,
  awaitedSince,
  edition,
  type Entry,
  entryOf,
  forces,
  hasEnded,
  isChild,
  isItem,
  isSignal,
  keys,
  ofEffect3,
  resumeMark,
  sizeOf,
  withChildren
} from "./data.js"
import * as messages from "./declaration.js"
import { drop, dropUnread, onAccepted, onRead } from "./dropped.js"
import { offerFirstRun } from "./firstRuns.js"
import { keyIn, maxKeyLength } from "./ids.js"
import { purgeCommandOf } from "./marks.js"
import { reportRepeatedStart } from "./repeatedStarts.js"
import { type Step, timerName } from "./Step.js"

const { Execution, Fire, Interrupt, RefusedStart, Start, Unclaimed } = messages

/** A larger failure of a suspended execution is only kept as text, because each step rewrites the state. */
const maxFailureLength = 2_000

/** The answer of a step that changes the state is stored. So a run reads a larger history with `Read`, which changes nothing. */
const maxBeginBytes = 4_096

// ---- Callers and operators

const noteKey = (step: Step, key: string | undefined): void => {
  if (key !== undefined && key !== step.state.key && key.length <= maxKeyLength) step.set({ key })
}

const noteFailing = (step: Step, failing: string | undefined): void => {
  if (failing !== step.state.failing) step.set({ failing })
}

const currentSpan = withFiber((fiber) => Effect.succeed(Spans.realSpan(fiber.cache.span)))

const open = (step: Step, message: messages.Start, span: Tracer.AnySpan | undefined): void => {
  const { circumstances, self, state: { otherId, status } } = step
  const { payload, version } = message
  if (status === "early" || otherId !== undefined) self.cancel("expire")
  step.removeLetter()
  step.set({ version, edition, startedAt: circumstances.now, payloadHash: hashed(payload) })
  // a late request of an earlier execution with this id must not find its number again, so the runs count from the time
  step.set({ run: Math.floor(circumstances.now) })
  noteKey(step, keyIn(self.id, payload))
  if (span !== undefined) step.set({ trace: Spans.toTrace(span) })
  const isOld = message.edition === 3
  step.append(entryOf("payload", { name: isOld ? ofEffect3 : "", value: payload }))
  step.startJob()
  const { bytes, job, length } = step.state
  const env = circumstances.mode.shortcut(circumstances.env)
  if (isOld || job === 0 || length > 1 || bytes > maxBeginBytes || env === undefined) return
  step.set({ incarnation: `${circumstances.now}/${env.unique()}${countedSuffix}` })
  offerFirstRun(step.state, payload)
}

/** The usual start returns no Effect, so its step needs neither a fiber nor a timer. */
export const start = (step: Step, message: messages.Start): messages.Summary | Effect.Effect<messages.Summary> => {
  const { circumstances: { env, mode }, state: { status } } = step
  const isTraced = mode.forOperators(env.settings.tracing) === true
  const { parent } = message
  const isNew = (status === "absent" || status === "early") && !step.isOver
  if (isNew && !isTraced && parent === null) {
    open(step, message, undefined)
    return step.summaryWith("")
  }
  return Effect.gen(function*() {
    if (isNew) open(step, message, isTraced ? yield* currentSpan : undefined)
    const summary = yield* step.summary
    const firstPayload = isNew ? undefined : yield* otherPayload(step, message)
    if (firstPayload === undefined) {
      if (parent !== null) yield* step.link(parent)
      else if (!isNew && step.isSent && step.isOver) reportRepeatedStart(step, message.payload)
      return summary
    }
    if (step.isSent) refuseStart(step, message)
    return { ...summary, firstPayload }
  })
}

/** Returns the digest of the first payload, if that of this start differs. */
const otherPayload = Effect.fnUntraced(function*(step: Step, message: messages.Start) {
  const { payload, version } = message
  const { circumstances: { engine }, state: { payloadHash, workflow } } = step
  if (payloadHash === hashed(payload)) return undefined
  const json: unknown = JSON.parse(payload)
  const first = yield* step.payloadDigest()
  if (digestOf(json) === first) return undefined

  if (step.isSent) yield* step.awaitLayer(version)
  const found = engine.find(workflow, version)
  if (found === undefined) return first
  const { payloadSchema } = found.workflow
  const convert = (one: unknown, isOld: boolean) => fromEffect3(payloadSchema, one, isOld ? "Effect 3" : "unknown")
  const isSame = isSamePayload(payloadSchema, convert(json, message.edition === 3), yield* step.payloadDigest(convert))
  return (yield* Effect.provide(isSame, found.context)) ? undefined : first
})

/** A parent may not wait for its child, so its start becomes a dead letter too. A crash would hold up the sender's later messages. */
const refuseStart = (step: Step, message: messages.Start): void => {
  const { self, state } = step
  const { edition, parent, payload, version, via } = message
  const subject = subjectOf(self.id, state.key ?? keyIn(self.id, payload))
  const cause = refusalOfStart(subject)
  addDeadLetter(self, new RefusedStart({ edition, parent, payload, version, via }), cause)
  if (parent !== null) step.sendExit(parent, defectExit(cause))
}

export const look = ({ circumstances, state: { incarnation, length }, summary }: Step) =>
  Effect.map(summary, (found) => ({ ...found, ...circumstances.mode.forOperators({ incarnation, length }) }))

/**
 * Signals have a budget of their own, so a flood of them cannot block the execution. One with more waits than its state lists
 * gets a second budget, because any signal may be one that it needs.
 */
const refusalOf = (step: Step, size: number): string | null => {
  const { circumstances: { settings }, isOpen, state: { signalBytes, signals, waits } } = step
  const factor = waits.includes(anyKey) ? 2 : 1
  const maxBytes = factor * settings.maxHistoryBytes
  const isTooEarly = !isOpen && signals >= settings.maxEarlySignals
  if (isTooEarly) return `it has not started, and has ${signals} signals (maxEarlySignals)`
  if (signals >= factor * settings.maxHistoryEntries) return `it has ${signals} signals (maxHistoryEntries)`
  return signalBytes + size > maxBytes ? `its signals would have more than ${maxBytes} bytes (maxHistoryBytes)` : null
}

const count = (step: Step, entry: Entry): void =>
  step.set({ signals: step.state.signals + 1, signalBytes: step.state.signalBytes + sizeOf(entry) })

/** True if it has begun to wait for a signal before this host has taken it over. Its code may have changed since. */
const isInherited = ({ circumstances: { env, mode, now }, self, state }: Step): boolean => {
  const since = mode.forOperators(awaitedSince(state))
  return since !== undefined && since < now - (env.tasks.now() - draftOf(self).actor.epoch.openedAt)
}

export const signal = Effect.fnUntraced(function*(step: Step, message: messages.Signal) {
  const { now } = step.circumstances
  const { committedAt = now, exit, name } = message
  const key = keys.deferred(name)
  const entry = entryOf("signal", { name, value: exit, millis: Math.max(0, now - committedAt) })
  // a model check tries each order, so some of its signals are always late
  const isWatched = step.circumstances.mode.forOperators(isSignal(key) && message.mayBeExtra !== true) === true
  // the result of an item belongs to an execution that has been deleted, and not to the next one
  if (step.isOver || (isItem(key) && !step.isOpen) || (yield* step.isSettled(key))) {
    if (isWatched) yield* drop(step, message)
    return null
  }
  const refusal = step.state.waits.includes(key) ? null : refusalOf(step, sizeOf(entry))
  // nobody gets the answer to a send, so a refused one becomes a dead letter
  if (refusal !== null && step.isSent) throw new Error(`the signal ${name} is refused, because ${refusal}`)
  if (refusal !== null) return refusal
  if (step.state.status === "absent") {
    step.set({ status: "early", edition })
    step.expireAfter(step.circumstances.settings.earlySignalLifetime)
  }
  if (isWatched) onAccepted(step, message)
  count(step, entry)
  step.arrive(key, entry)
  // it may be the new name of a deferred, which only a run can find out
  if (step.state.job === 0 && isSignal(key) && isInherited(step)) step.wake()
  return null
})

/** Lets a parent that ends go. Returns false if the execution ends with it: it belongs to that parent, and no other needs it. */
const outlivesParent = Effect.fnUntraced(function*(step: Step, parent: string | undefined, mayAwaitParent = false) {
  if (parent === undefined) return false
  const { parents } = step.self.collections
  if (Option.isNone(yield* parents.get(hashed(parent)))) return true
  if (!mayAwaitParent && (yield* parents.size) === 1) return false
  parents.remove(hashed(parent))
  step.sendExit(parent, interruptedExit)
  return true
})

export const interrupt = Effect.fnUntraced(function*(step: Step, { isUnsafe, parent }: messages.Interrupt) {
  const { isActive, isInterrupted, status } = step.state
  if (!step.isOpen) return status
  // executions that await each other pass an interruption around their circle, and each would wait for the end of the next
  const mayAwaitParent = isInterrupted && parent !== undefined && (yield* step.self.collections.children.size) > 0
  if ((yield* outlivesParent(step, parent, mayAwaitParent)) || (isInterrupted && !(isUnsafe && isActive))) return status
  step.append(entryOf("interrupt", { number: Number(isActive && !isUnsafe) }))
  step.set({ isInterrupted: true, isActive: isActive && !isUnsafe })
  if (isUnsafe || status === "blocked") step.startJob()
  else step.wake()
  return status
})

export const terminate = Effect.fnUntraced(function*(step: Step, { parent }: messages.Terminate) {
  const { length, status } = step.state
  if (!step.isOpen || (yield* outlivesParent(step, parent))) return status
  step.self.cancelJob("run")
  yield* step.cascade({ after: "", before: length, terminates: true })
  yield* step.end("terminated", interruptedExit, "")
  return status
})

/** The entry reaches a run that is just about to suspend. That run would otherwise miss it. */
export const resume = (step: Step, { force, seen }: messages.Resume) => {
  const { job, length, status } = step.state
  if (!step.isOpen || (seen ?? length) !== length) return status
  const isIdle = job === 0 || status === "blocked"
  const allowed = blockReasonOf(step.state).kind === "divergence" ? forces.skipHistory : forces.repeatCalls
  const number = force && status === "blocked" ? allowed : forces.none
  const entry = entryOf("resume", { number, value: seen === undefined ? "" : resumeMark })
  if (number !== forces.none || seen !== undefined || (!isIdle && refusalOf(step, 0) === null)) {
    count(step, entry)
    step.append(entry)
  }
  if (isIdle) step.startJob()
  return status
}

// ---- Children, and the messages of the actor to itself

export const childEnded = Effect.fnUntraced(function*(step: Step, { child, exit, otherId }: messages.ChildEnded) {
  if (!step.isOpen) return
  const { children } = step.self.collections
  const awaited = otherId === undefined
    ? [child]
    : yield* Effect.filter([child, otherId], (id) => Effect.map(children.get(hashed(id)), Option.isSome))
  for (const id of awaited.length > 0 ? awaited : [child]) {
    if (yield* step.isSettled(keys.child(id))) continue
    children.remove(hashed(id))
    step.arrive(keys.child(id), entryOf("child", { name: id, value: exit }))
  }
})

export const itemTroubled = Effect.fnUntraced(function*(step: Step, { isFailing, name, text }: messages.ItemTroubled) {
  const key = keys.deferred(name)
  if (step.isOpen && !(yield* step.isSettled(key))) step.noteItemTrouble(key, text, isFailing)
})

export const fire = Effect.fnUntraced(function*(step: Step, { name }: messages.Fire) {
  const key = keys.deferred(name)
  step.self.collections.timers.remove(hashed(name))
  if (step.isOpen && !(yield* step.isSettled(key))) step.arrive(key, entryOf("timer", { name, value: voidExit }))
})

/** A start cancels this reminder, so it fires only for early signals, at an actor that points to another, or at the end of the retention. */
export const expire = (step: Step): Effect.Effect<void> | void => {
  const { circumstances: { settings }, self, state: { heard = [], otherId, status } } = step
  if (status === "absent" && otherId !== undefined) return reviewPointer(step, otherId)
  if (status === "early" && settings.keepsSignals) return unclaimed(step)
  if (!hasEnded(status) || !settings.keepsKeys) return self.delete()
  return Effect.map(step.payloadDigest(), (digest) => step.leaveMark({ status, digest, heard }))
}

/** Shows the signals of an execution that has not started. Its start removes the dead letter. */
export const unclaimed = (step: Step): void => {
  const { self, state: { status } } = step
  if (status !== "early") return
  const cause = "an execution has got signals, and has not started in time (earlySignalLifetime). " +
    `A later start still gets them. To delete them, run ${purgeCommandOf(self.id)}`
  step.set({ letter: addDeadLetter(self, new Unclaimed(), cause) })
}

export const tidy = (step: Step): Effect.Effect<void> =>
  hasEnded(step.state.status) ? Effect.flatMap(step.exit, (exit) => step.tidy(exit)) : Effect.void

export const quarantined = (step: Step, { cause, job }: messages.Quarantined): void => {
  const { attempting } = step.state
  if (step.state.job !== job) return
  const culprit = attempting === "" ? "It had not reached a new activity" : `It was running ${attempting}`
  step.startJob(`${cause}. ${culprit}. Correct the code, and resume the execution`)
}

// ---- A run

export const begin = (step: Step, { incarnation, job }: messages.Begin) => {
  const { state, state: { key, startedAt, trace } } = step
  if (state.job !== job) return Effect.succeed(null)
  const own = { run: state.run + 1, incarnation: state.incarnation || incarnation }
  step.set({ ...own, write: 0, status: "running", detail: "", isActive: true, attempting: "" })
  // the code of a model does not change
  const waits = step.circumstances.mode.forOperators(state.waits.filter(isSignal))
  const earlier = { wasLost: state.isActive, hasWaited: state.waits.length > 0, waits }
  return Effect.map(
    step.page(state.bytes <= maxBeginBytes ? 0 : state.length),
    (page) => ({ ...own, ...earlier, page, key, trace, startedAt })
  )
}

/** Does what an entry of the run stands for, and appends it. */
const apply = (step: Step, entry: Entry): Effect.Effect<void> | void => {
  const { self, state: { length: position } } = step
  const { kind, name, number, value } = entry
  const parent = kind === "start" ? self.id : null
  switch (kind) {
    case "timer":
    case "signal":
      // a plain sleep has a new name, and a turn
      if (entry.turn !== null) return step.append(entry)
      return Effect.map(step.isSettled(keys.deferred(name)), (isSettled) => {
        if (!isSettled) step.settle(keys.deferred(name), entry)
      })
    case "cut":
      if (name === "") onCutOff(step, value)
      return step.append(entry)
    case "activity":
      if (isSuccess(value)) onSuccess(step, name)
      return step.append(entry)
    case "received":
      onRead(step, name)
      return step.append(entry)
    case "sleep":
      self.collections.timers.set(hashed(name), true)
      self.remind(timerName(hashed(name)), { after: number }, new Fire({ name }))
      return step.append(entry)
    case "start":
    case "detach":
      if (parent !== null) self.collections.children.set(hashed(name), { id: name, position })
      self.send(Execution, name, new Start({ version: number, edition, payload: value, parent }))
      return step.append({ ...entry, value: "" })
    case "cancel":
      if (isChild(name)) {
        self.send(Execution, name.slice(keys.child("").length), new Interrupt({ isUnsafe: false, parent: self.id }))
      }
      return step.append(entry)
    case "ending":
      step.append(entry)
      // under the rules of version 0, only an interruption ends the children
      return value === interruptedExit || name === withChildren
        ? step.cascade({ after: "", before: position, terminates: false })
        : undefined
    default:
      return step.append(entry)
  }
}

/** Returns an Effect only if an entry must read a row. */
const applyAll = (step: Step, entries: ReadonlyArray<Entry>): Effect.Effect<void> | undefined => {
  for (const [i, entry] of entries.entries()) {
    const read = apply(step, entry)
    if (read !== undefined) return Effect.flatMap(read, () => applyAll(step, entries.slice(i + 1)) ?? Effect.void)
  }
  return undefined
}

export const write = (step: Step, message: messages.Write) => {
  const { attempting, entries, from, number, run } = message
  const { state } = step
  if (state.run !== run) return null
  if (number <= state.write) return { isExact: false, event: state.event }
  step.set({ write: number, status: "running", detail: "", waits: [], isActive: true, attempting })
  noteKey(step, message.key)
  if (state.trouble !== undefined && entries.some(({ kind }) => kind === "activity" || kind === "ending")) {
    step.set({ trouble: undefined })
  }
  const answer = () => ({
    isExact: state.length === from && step.state.length === from + entries.length,
    event: state.event,
    at: step.circumstances.now
  })
  const reads = applyAll(step, entries)
  return reads === undefined ? answer() : Effect.map(reads, answer)
}

export const rest = (step: Step, message: messages.Rest) => {
  const { failure, failureKind, isActive, key, leaves, run, seen, status, trouble = "", waits } = message
  const { state } = step
  if (state.run !== run) return null
  if (state.length !== seen) return false
  const detail = failure === "" ? trouble : describeExit(failure)
  step.set({ status, waits, detail, failure: failure.length > maxFailureLength ? "" : failure, isActive })
  if (trouble !== "" || state.isRetrying === true) step.set({ isRetrying: trouble !== "" })
  if (failureKind !== undefined) step.set({ failureKind })
  if (status === "suspended") noteFailing(step, message.failing)
  noteKey(step, key)
  if (state.trouble !== undefined && status !== "running") step.set({ trouble: undefined })
  const awaited = step.circumstances.mode.forOperators(waits.find(isSignal))
  if (awaited !== undefined && !waits.includes(state.awaited?.key ?? "")) {
    step.set({ awaited: { key: awaited, since: step.circumstances.now } })
  }
  if (leaves) step.set({ job: 0, run: run + 1 })
  if (status !== state.status) step.publish("rest")
  return true
}

export const troubled = (step: Step, { failing, isInCompensation, isRetry, run, text }: messages.Troubled) => {
  const { state, state: { trouble } } = step
  if (state.run !== run) return null
  noteFailing(step, failing)
  if (trouble?.text !== text || trouble.isInCompensation !== isInCompensation) {
    step.set({ trouble: { text, isInCompensation, isRetry } })
  }
  return true
}

export const block = (step: Step, { cause, isActive, reason = { kind: "other" }, run }: messages.Block) => {
  if (step.state.run !== run) return null
  step.set({ status: "blocked", detail: cause, blockReason: reason, isActive })
  step.publish("rest")
  return true
}

export const end = (step: Step, message: messages.End) => {
  const { compensations, entries = [], exit, key, needsAttention, run, status } = message
  if (step.state.run !== run) return Effect.succeed(null)
  const detail = status === "failed" ? describeExit(exit) : ""
  noteKey(step, key)
  if (status === "failed") step.set({ failureKind: hasDefects(exit) ? "defect" : "error" })
  if (needsAttention === true) step.askForAttention(detail)
  const finish = () => {
    const ended = step.end(status, exit, detail, compensations)
    return Effect.as(step.state.unread === undefined ? ended : Effect.andThen(ended, dropUnread(step)), true)
  }
  const reads = applyAll(step, entries)
  return reads === undefined ? finish() : Effect.flatMap(reads, finish)
}
