/** What production can do next. Each call, queue, task and set of reminders has its own moves. */
import * as Duration from "effect/Duration"
import { show } from "../../../story/text.js"
import { needEvents } from "../Application.js"
import { placeOf } from "../tasks/perform.js"
import { type End, isDetached, type Read, unpack, type Wait } from "../tasks/Task.js"
import { deliverCall } from "./calls.js"
import { type Cells, keyOf, type Kind, rowOf, type Task } from "./cells.js"
import { beginAttempt, keepAttempt, moveJob, requireNoCleanup, showsFailover, timeOut } from "./jobs.js"
import type { Move } from "./Move.js"
import { resend } from "./operator.js"
import { endRead, resultOfRead, textOfRead } from "./queries.js"
import { firingOf, nextReminders, waitOf } from "./reminders.js"
import { beginStep, encoded, failOver, isBusy, putToSleep, remindersOf, requireIdle, settle } from "./steps.js"
import { arrive, drop, endOf, noteEffect, ownerOf, proceed, stallOf, waitsOf } from "./tasks.js"
import { continueTransaction, learnVerdict } from "./transactions.js"

/** The moves that lead to the first states. */
export const begin = (move: Move, faults: number): void => {
  const { allow, clients, maxClockJumps, maxResends, types } = move.application
  if (faults > 0) move.set("count", "faults", faults)
  if (allow.includes("dead letters") && maxResends > 0) move.set("count", "resends", maxResends)
  if (move.isTimed && maxClockJumps > 0) move.set("count", "jumps", maxClockJumps)
  for (const [type, { type: { declared } }] of types) {
    for (const id of declared.singletons ?? []) putToSleep(move, { type, id })
  }
  for (const name of Object.keys(clients)) {
    const task = `client ${name}`
    move.set("task", task, { input: { _tag: "Client", name } })
    // the time at which a client begins matters only to one that reads the clock
    if (!move.isTimed) settle(move, task, proceed(move, task))
  }
}

/** The events of a deleted actor go after a minute, which may pass before any read. Returns how many have gone. */
const purgedEvents = (move: Move, actor: string, after: number): number => {
  const [deleted = 0, purged = 0] = [move.get("count", `deleted events ${actor}`), move.get("count", `purged ${actor}`)]
  if (deleted <= Math.max(after, purged) || !move.choose([false, true])) return purged
  move.isOptional = true
  move.note("time", "the store", `removes the events of ${actor}, which was deleted`)
  move.set("count", `purged ${actor}`, deleted)
  return deleted
}

const valueOf = (move: Move, task: Task, wait: Wait): string | undefined => {
  if (wait._tag === "Table") return move.get("table", rowOf(wait.table, wait.key))?.json
  if (wait._tag === "Timer") {
    move.note("time", ownerOf(task), `has waited ${Duration.format(Duration.millis(wait.millis))}`)
  }
  if (wait._tag !== "Poll") return undefined
  const { type } = move.application.types.get(wait.to.type)!
  needEvents(move.application, type.name)
  if (stallOf(move, wait.to) !== undefined) return move.end("impossible") // the answer waits for a commit
  if (!isBusy(move, wait.to)) requireIdle(move, wait.to)
  const events = move.get("events", keyOf(wait.to)) ?? []
  const { after = events.length } = wait
  const first = 1 + Math.max(purgedEvents(move, keyOf(wait.to), after), events.length - type.keptEvents)
  if (after + 1 < first || after > events.length) return encoded({ _tag: "Lost", first, last: events.length })
  if (wait.after === events.length) return move.end("impossible")
  return encoded({
    _tag: "Events",
    after,
    values: events.slice(after, after + 1).map((one) => unpack(type, ["", one]))
  })
}

const finishRead = (move: Move, name: string, number: number, read: Read): End | undefined => {
  const task = move.get("task", name)!
  // a query waits for the earlier commits of its actor
  if (task.input._tag === "Step" && !task.stray && stallOf(move, task.input.actor)) return move.end("impossible")
  const found = move.fault(["outage"]) === undefined ? resultOfRead(move, `${name} ${number}`, read) : undefined
  endRead(move, `${name} ${number}`, read)
  if (found === undefined) {
    move.note("fault", ownerOf(task), `cannot read ${textOfRead(read)}, because the store is out of reach`)
    noteEffect(move, name) // the next attempt does not fail alike
  } else if (read.ids?.[""] !== true) {
    move.deed(name, `ends its read of ${textOfRead(read)}, which has found the actors ${show(Object.keys(found))}`)
  }
  return proceed(move, name, { wait: number, ...found && { found } })
}

const resume = (move: Move, name: string): End | undefined => {
  const task = move.get("task", name)!
  const [number, wait] = move.choose(waitsOf(move, task).filter(([, { _tag }]) => _tag !== "Call"))
  move.label += ` wait ${number}`
  if (wait._tag === "Read") return finishRead(move, name, number, wait)
  return proceed(move, name, { wait: number, value: valueOf(move, task, wait) })
}

/** Nobody sees an attempt before its first operation, so both are one move. */
const attempt = (move: Move, name: string): End | undefined => {
  const end = beginAttempt(move, name)
  const task = move.get("task", name)!
  const waits = waitsOf(move, task)
  const isLocal = waits.length === 1 && waits[0]![1]._tag === "Table" && task.hasEffect !== true
  return isLocal && !move.isTimed ? resume(move, name) : end
}

const continueTask = (move: Move, name: string, task: Task): void => {
  const { input, stray, tape } = task
  const reached = endOf(move, task)
  if (reached !== undefined) return settle(move, name, reached)
  move.isOptional = stray !== undefined
  if (stray === "abandoned") return arrive(move, name)
  if (input._tag === "Step" && stray !== undefined) {
    resume(move, name)
    if (waitsOf(move, move.get("task", name)!).every(([, { _tag }]) => _tag === "Call")) {
      move.set("task", name, undefined)
    }
    return
  }
  if (input._tag === "Step" && move.fault(["failover"]) !== undefined) return failOver(move, input.actor)
  if (input._tag === "Job" && stray === undefined) {
    const fault = move.fault(
      tape !== undefined || showsFailover(move, input.actor) ? ["timeout", "failover"] : ["timeout"]
    )
    const isCancelled = stallOf(move, input.actor)?.handled.includes(name) === true
    if (isCancelled && (tape === undefined || fault === "timeout")) return move.end("impossible")
    if (fault === "timeout") return timeOut(move, name)
    if (fault === "failover") {
      moveJob(move, name)
      return failOver(move, input.actor)
    }
  }
  const end = tape !== undefined ? resume(move, name) : input._tag === "Job" ? attempt(move, name) : proceed(move, name)
  if (input._tag === "Job" && (stray ?? tape ?? end) === undefined) keepAttempt(move, name, input.actor)
  const hasArrived = move.events.some(({ _tag }) => _tag === "Resume") &&
    !waitsOf(move, move.get("task", name)!).some(([, wait]) => isDetached(wait))
  const isCalling = waitsOf(move, move.get("task", name)!).some(([, { _tag }]) => _tag === "Call")
  if (stray === "interrupted") requireNoCleanup(move, name)
  if (stray === "interrupted" && (isCalling || hasArrived)) drop(move, name)
  else settle(move, name, end)
}

type Rules = { readonly [K in Kind]?: (move: Move, name: string, cell: Cells[K]) => void }

export const rules: Rules = {
  call: deliverCall,
  letters: resend,
  task: continueTask,
  transaction: continueTransaction,
  decided: learnVerdict,
  stalled: (move, _, { actor }) => {
    move.note("fault", actor, "moves to another host")
    failOver(move, actor)
  },
  sends: (move, name, { from, queue, to }) => {
    const send = queue[stallOf(move, to)?.handled.filter((lane) => lane === name).length ?? 0] ?? move.end("impossible")
    requireIdle(move, to)
    const { hasFailed, identity, isResult, jobName, letter, message } = send
    beginStep(move, to, { _tag: "Send", from, send: { message, isResult, jobName, hasFailed, letter } }, identity)
  },
  reminders: (move, _, { actor }) => {
    const all = remindersOf(move, actor)
    const name = move.choose(nextReminders(all))
    move.label += JSON.stringify(name)
    move.fired = { firing: firingOf(keyOf(actor), name), ...waitOf(all[name]!) }
    move.reach(all[name]!.due)
    requireIdle(move, actor)
    beginStep(move, actor, { _tag: "Reminder", name }, all[name]!.identity)
  },
  wake: (move, _, { actor, identity, status }) => {
    if (isBusy(move, actor)) return move.end("impossible")
    if (status === "due") return beginStep(move, actor, { _tag: "Wake" })
    if (status === "failed") return beginStep(move, actor, { _tag: "Wake", hasFailed: true }, identity)
    move.spend("faults")
    move.note("fault", actor, "sleeps, or moves to another host")
    const { singletons = [] } = move.application.types.get(actor.type)!.type.declared
    if (singletons.includes(actor.id) || stallOf(move, actor) !== undefined) return failOver(move, actor)
    move.events.push({ _tag: "Sleep", actor })
    putToSleep(move, actor)
  }
}

/** Says why a task is a deadlock if it can never change the state again. */
export const obstacleOf = (runner: Move["runner"], task: Task): string | undefined => {
  const { input, stray, tape } = task
  if (stray !== undefined) return undefined
  if (input._tag === "Client" && waitsOf({ runner }, task).some(([, { _tag }]) => _tag === "Poll")) {
    return `${placeOf(input)} waits forever for an event. If it only watches, end it with Effect.timeoutOption`
  }
  return `${placeOf(input)} ${tape === undefined ? "fails again and again" : "waits forever"}`
}
