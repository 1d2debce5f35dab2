/** What each message does to a shard. A step first frees the slots of the jobs that have ended. */
import * as Option from "effect/Option"
import { restOf } from "../../actors/internal/jobs/Job.js"
import { UnreadPayload } from "../../actors/internal/schemas/taskMessages.js"
import { encodeMessage } from "../../actors/internal/step/messages.js"
import type { Of, Outcome, Slot, Status } from "./declaration.js"
import { awaitingRows, doomed, isRepeated, isUnderWay } from "./memory.js"
import { headOf, idOf, type Keys, named, type Numbered } from "./names.js"
import { isNext, shelve } from "./scheduling.js"
import type { Program, Shard } from "./Shard.js"

/** A cancelled attempt keeps its lane for at most this time, because its host may be lost. */
const maxStopMillis = 30_000

/** The priority of an `onGiveUp`, which runs before the next task of its serial key. */
const firstPriority = -(2 ** 32)

export function* add(shard: Shard, { after, at, key, payload, priority, serialKey }: Of<"Add">): Program {
  const { epoch, type } = shard.draft.actor
  const fields = { key, serialKey, priority, seq: ++shard.seq }
  const { Run } = shard.task.messages
  const run = payload instanceof UnreadPayload
    ? payload.toRun(Run._tag, fields)
    : encodeMessage(epoch, type, new Run({ ...fields, payload }))
  const task = { ...fields, run }
  yield* reconcile(shard)
  const isDelayed = at !== null || after > 0
  if (key !== "") yield* makeWayFor(shard, task, isDelayed)
  if (isDelayed) shard.delay(task, at === null ? { after } : { at: new Date(at) })
  else if (yield* isNext(shard, task)) shard.start(task)
  else shard.enqueue(task)
}

/** Ends the delay of a row. Returns false if it has none. */
export function* due(shard: Shard, id: string): Program<boolean> {
  const task = yield* shard.stored(id)
  yield* reconcile(shard)
  if (task?.isDelayed !== true) return false
  shard.enqueue(task)
  return true
}

export function* hurry(shard: Shard, id: string): Program<boolean> {
  const wasDelayed = yield* due(shard, id)
  if (wasDelayed) shard.self.cancel(id)
  return wasDelayed
}

/** A task without a key is named by its number. */
export function* cancel(shard: Shard, task: Numbered): Program<boolean> {
  yield* reconcile(shard)
  return yield* cancelRest(shard, task, yield* shard.drop(task))
}

/** Leaves a task with the same keys and another number alone. */
export function* cancelOnly(shard: Shard, task: Numbered): Program<boolean> {
  if (task.key === "") return yield* cancel(shard, task)
  yield* reconcile(shard)
  const isStored = (yield* shard.stored(idOf(task)))?.seq === task.seq
  const holder = yield* shard.slotWithKeys(task)
  if (!isStored) return holder?.seq === task.seq && (yield* cancelRest(shard, task, false))
  yield* shard.drop(task)
  return (holder !== undefined && holder.seq !== task.seq) || (yield* cancelRest(shard, task, true))
}

/** Cancels the job or the dead letter that has the keys of a task. */
function* cancelRest(shard: Shard, task: Numbered, wasStored: boolean): Program<boolean> {
  const slot = yield* shard.slotWithKeys(task)
  const { _tag, job } = shard.phaseOf(task)
  const isReporting = shard.isGivingUp(task)
  shard.cancelJob(task)
  if (slot !== undefined) yield* vacate(shard, slot, isReporting || (job !== undefined && isUnderWay(job, slot)))
  const isFound = wasStored || slot !== undefined || job !== undefined || _tag === "given up"
  if (isFound) yield* record(shard, task, "Cancelled")
  return isFound
}

/** Frees the slot of a task that has been cancelled or replaced. If `awaitsMessage`, that message frees it. */
function* vacate(shard: Shard, slot: Slot, awaitsMessage: boolean): Program {
  if (!awaitsMessage) return yield* shard.release(slot)
  shard.update({ ...slot, isCancelled: true })
  shard.self.remind(`stop/${slot.seq}`, { after: maxStopMillis }, new shard.task.messages.Stopped(slot))
}

/** It changes nothing, so that a job which asks again gets a new answer. */
export function* describe(shard: Shard, keys: Keys): Program<Status> {
  const task = named(keys)
  const stored = yield* shard.stored(idOf(task))
  const slot = yield* shard.slotWithKeys(task)
  const phase = shard.phaseOf(task)
  if (slot !== undefined && shard.isRunning(slot)) return { _tag: "Running", isFollowed: stored !== undefined }
  if (stored !== undefined) {
    const { dueAt, earlier, group, isDelayed } = stored
    if (group && earlier?.heldUnder) return { _tag: "Held", cause: earlier.cause }
    if (group !== undefined) return { _tag: "Retrying", failures: earlier!.failures, cause: earlier!.cause, dueAt }
    return isDelayed ? { _tag: "Delayed", dueAt } : { _tag: "Waiting" }
  }
  if (phase._tag === "given up") return { _tag: "Failed", deadLetter: phase.deadLetter }
  if (phase.job?.failures !== undefined) {
    const { failures, lastError = "" } = phase.job
    return { _tag: "Retrying", failures: failures.count, cause: lastError, dueAt: shard.now + restOf(phase.job) }
  }
  if (phase.job !== undefined) return { _tag: "Waiting" }
  if (shard.task.settings.retention === 0) return { _tag: "Unknown" }
  if (slot !== undefined && shard.hasSucceeded(slot)) return { _tag: "Succeeded" }
  return { _tag: Option.getOrElse(yield* shard.rows.outcomes.get(idOf(task)), () => "Unknown" as const) }
}

export function* begin(shard: Shard, attempt: Of<"Begin">): Program<"begin" | "cut off" | "wait"> {
  yield* reconcile(shard)
  const { _tag, job } = shard.phaseOf(attempt)
  const isCurrent = job?.row.key === attempt.job && (job.lease ?? job.epoch.epoch) === attempt.epoch
  if (!isCurrent && _tag !== "unknown") return "wait"
  const slot = shard.slotOf(attempt)
  if (job !== undefined && (slot === undefined || (isRepeated(job) && (yield* shard.isFollowed(attempt))))) {
    yield* shelve(shard, job)
    return "wait"
  }
  if (slot === undefined) return "wait"
  if (!shard.task.settings.atMostOnce) return "begin"
  if (slot.hasBegun && !attempt.isFirst) return "cut off"
  shard.update({ ...slot, hasBegun: true })
  return "begin"
}

export function* succeeded(shard: Shard, task: Numbered): Program {
  const slot = shard.slotOf(task)
  if (slot !== undefined && !slot.isCancelled) {
    yield* shard.release(slot)
    yield* record(shard, slot, "Succeeded")
  }
  yield* reconcile(shard)
}

export function* stopped(shard: Shard, task: Numbered): Program {
  const slot = shard.slotOf(task)
  if (slot?.isCancelled === true) {
    shard.self.cancel(`stop/${slot.seq}`)
    yield* shard.release(slot)
  }
  yield* reconcile(shard)
}

/** Adds the task that runs `onGiveUp`, unless the one that was given up has been replaced or cancelled. */
export function* givenUp(shard: Shard, { cause, run }: Of<"GivenUp">): Program {
  const { epoch, type } = shard.draft.actor
  const head = headOf(run)
  const slot = shard.slotOf(head)
  if (slot?.isCancelled === true) return yield* stopped(shard, slot)
  if (slot !== undefined && shard.phaseOf(head).job === undefined) yield* shard.release(slot)
  yield* reconcile(shard)
  const later = yield* shard.stored(idOf(head))
  if (later !== undefined && later.seq !== head.seq) return
  const priority = head.serialKey === "" ? head.priority : firstPriority
  const fields = { key: "", serialKey: head.serialKey, seq: ++shard.seq, priority }
  const message = new shard.task.messages.GiveUp({ ...fields, cause, run })
  shard.enqueue({ ...fields, run: encodeMessage(epoch, type, message) })
}

/** Frees the slots of the jobs that have gone. A task that was given up keeps its lane until the shard has its `GivenUp`. */
export function* reconcile(shard: Shard): Program {
  for (const slot of shard.window) {
    const { _tag, job } = shard.phaseOf(slot)
    if (slot.isCancelled || _tag === "unknown" || job !== undefined) continue
    if (shard.isGivingUp(slot)) continue
    if (isKept(shard, slot) && shard.hasSucceeded(slot)) yield* record(shard, slot, "Succeeded")
    yield* shard.release(slot)
  }
}

/**
 * Removes all that has the keys of a new task, apart from a running attempt. A delayed task also replaces an attempt that waits
 * for the SQL inbox. If all tasks did so, a key that is added without pause would never run.
 */
function* makeWayFor(shard: Shard, task: Numbered, isDelayed: boolean): Program {
  const { job } = shard.phaseOf(task)
  if (isDelayed && job !== undefined && awaitingRows.has(job)) {
    doomed.add(job)
    yield* cancel(shard, task)
  }
  const slot = yield* shard.slotWithKeys(task)
  if (slot === undefined || !shard.isRunning(slot)) {
    const isReporting = shard.isGivingUp(task)
    shard.cancelJob(task)
    if (slot !== undefined) yield* vacate(shard, slot, isReporting)
  }
  yield* shard.drop(task)
  if (!isKept(shard, task)) return
  shard.rows.outcomes.remove(idOf(task))
  shard.self.cancel(`forget/${idOf(task)}`)
}

const isKept = (shard: Shard, { key }: Keys): boolean => key !== "" && shard.task.settings.retention > 0

function* record(shard: Shard, task: Numbered, outcome: Outcome): Program {
  if (!isKept(shard, task) || (yield* shard.isFollowed(task))) return
  const id = idOf(task)
  shard.rows.outcomes.set(id, outcome)
  shard.self.remind(`forget/${id}`, { after: shard.task.settings.retention }, new shard.task.messages.Forget({ id }))
}
