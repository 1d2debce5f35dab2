/**
 * The less frequent operations on messages: overflow, stashing, late answers, and the disposal of messages that
 * will not be handled.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import { ActorTerminated, AskTimeout, MailboxFull } from "../ActorError.js"
import type { DeadLetterReason } from "../DeadLetters.js"
import type { Reason } from "../DeathWatch.js"
import { onLeave } from "./actorFiber.js"
import { admit, hold, observe, release, roomOf } from "./Capacity.js"
import type { Cell, OpenStream } from "./Cell.js"
import { Declared } from "./DeclaredFailures.js"
import { Answered, Ask, Delivery, isAsked, isLater, Note, streamMark, Tick } from "./Envelope.js"
import { Ring } from "./Ring.js"
import type { Tagged } from "./types.js"

/** Called when the mailbox is full. Drops the oldest message if the policy says so. Returns whether there is room. */
export const makeRoom = (cell: Cell): boolean => {
  observe(cell)
  while (cell.mailbox.length >= cell.bound) {
    if (cell.options.mailbox.overflow !== "drop-oldest") return false
    const oldest = cell.mailbox.take((entry) => !(entry instanceof Note))
    if (oldest === undefined) return false // the stash takes all the room
    const isVacated = oldest instanceof Ask && oldest.place === "vacated"
    if (oldest instanceof Ask) release(cell, oldest)
    if (isVacated) continue
    lose(cell, oldest)
    break
  }
  return true
}

/** Stashes the current message. Returns false if the mailbox and the stash are full. */
export const stash = (cell: Cell, message: Tagged): boolean => {
  if (roomOf(cell) <= 0) observe(cell)
  if (roomOf(cell) <= 0) return false
  const { current } = cell
  const isWrapped = current instanceof Ask || (current instanceof Tick && !current.isStashed)
  const entry = isWrapped && current.message === message ? current : message
  if (entry instanceof Tick) entry.isStashed = true
  if (entry instanceof Ask) entry.stashed = true
  if (entry instanceof Delivery) entry.isStarted = false
  cell.more.stash.push(entry)
  if (cell.bound > 0) cell.bound--
  if (entry instanceof Ask && entry.place === undefined) hold(cell, entry)
  return true
}

/** Moves the stashed messages to the front of the mailbox. */
export const unstashAll = (cell: Cell): void => {
  if (cell.extras === undefined) return
  const { stash } = cell.extras
  cell.extras.stash = []
  for (const entry of stash.toReversed()) {
    if (entry instanceof Ask) entry.stashed = false
    if (entry instanceof Tick) cell.notes++
    cell.mailbox.unshift(entry)
  }
  admit(cell, cell.extras)
}

/** Processes the result of a request's handler: an answer, a declared failure, or `later`. */
export const conclude = (cell: Cell, entry: Tagged, outcome: Answered<unknown, unknown> | Declared): void => {
  if (outcome instanceof Answered && isLater(outcome)) {
    if (!(entry instanceof Ask)) cell.more.lapsed.add(entry) // the request was told, not asked
    else if (!entry.answered && !entry.isForwarded && !entry.stashed) owe(cell, entry)
  } else if (entry instanceof Ask) {
    if (entry.answered || entry.isForwarded) deadLetter(cell, entry, "answered-twice")
    else answer(cell, entry, outcome instanceof Declared ? Exit.fail(outcome.error) : Exit.succeed(outcome.value))
  }
}

/** Ends an ask with the result of its handler. */
export const answer = (cell: Cell, ask: Ask, exit: Exit.Exit<unknown, unknown>): void => {
  const value = exit._tag === "Success" ? exit.value : undefined
  const open = typeof value === "object" ? (ask.message as { [streamMark]?: OpenStream })[streamMark] : undefined
  if (open === undefined) ask.end(afterBegin(exit))
  else if (ask.isWanted()) open(cell, ask, value as Parameters<OpenStream>[2]) // the type of the request demands it
}

/** The error of a further ask can become the result of a request that has begun. It must then not deny that. */
export const afterBegin = (exit: Exit.Exit<unknown, unknown>): Exit.Exit<unknown, unknown> =>
  exit._tag === "Success" ? exit : Exit.failCause(Cause.map(exit.cause, asBegun))

export const asBegun = (error: unknown): unknown => {
  if (error instanceof ActorTerminated && !error.mayHaveRun) return new ActorTerminated({ ...error, mayHaveRun: true })
  if (error instanceof AskTimeout && !error.mayHaveRun) return new AskTimeout({ ...error, mayHaveRun: true })
  if (error instanceof MailboxFull && !error.mayHaveRun) return new MailboxFull({ ...error, mayHaveRun: true })
  return error
}

/** Stores a request that will be answered later. */
const owe = (cell: Cell, ask: Ask): void => {
  const { lapsed, owed } = cell.more
  if (!ask.isWanted()) return void lapsed.add(ask.message)
  const same = owed.get(ask.message) ?? new Ring<Ask>()
  owed.set(ask.message, same)
  same.push(ask)
  // without a timeout, nothing else would remove the ask of an interrupted asker
  if (ask.deadline === Number.POSITIVE_INFINITY) onLeave(ask, () => ask.pending && lapse(ask))
}

/**
 * Returns the open ask of a request whose handler returned `later`, or of the request that is being handled. If the same
 * request object was asked several times, this is the oldest ask. The caller must end it.
 */
export const takeAsk = (cell: Cell, message: Tagged): Ask | undefined => {
  const same = cell.extras?.owed.get(message)
  if (same !== undefined) {
    if (same.length === 1) cell.extras!.owed.delete(message)
    return same.shift()
  }
  const { current } = cell
  return isAsked(current) && current.message === message && !current.answered && !current.isForwarded
    ? current
    : undefined
}

/** Answers a request. A second answer becomes a dead letter. An answer after the timeout is dropped. */
export const reply = (cell: Cell, message: Tagged, exit: Exit.Exit<unknown, unknown>): void => {
  const ask = takeAsk(cell, message)
  if (ask !== undefined) {
    ask.answered = ask === cell.current
    answer(cell, ask, exit)
  } else if (cell.extras?.lapsed.has(message) !== true) cell.system.deadLetter(cell, message, "answered-twice")
}

/** Removes an ask whose asker has left. A later answer is dropped. */
export const lapse = (ask: Ask): void => {
  const { message, target: { extras } } = ask
  const same = extras?.owed.get(message)
  if (extras === undefined || same === undefined) return
  same.take((other) => other === ask)
  if (same.length === 0) extras.owed.delete(message)
  extras.lapsed.add(message)
}

/** Fails the unanswered requests of an instance that has ended. */
export const forgetOwed = (cell: Cell, reason: Reason): void => {
  if (cell.extras === undefined) return
  for (const [message, asks] of cell.extras.owed) {
    for (let ask = asks.shift(); ask !== undefined; ask = asks.shift()) endAsk(ask, reason)
    cell.extras.lapsed.add(message)
  }
  cell.extras.owed.clear()
}

/** Disposes of all messages of an actor that has terminated. */
export const disposeAll = (cell: Cell, reason: Reason): void => {
  for (let entry = cell.mailbox.shift(); entry !== undefined; entry = cell.mailbox.shift()) {
    dispose(cell, entry, "terminated", reason)
  }
  if (cell.extras === undefined) return
  const { senders, stash } = cell.extras
  cell.extras.stash = []
  for (const entry of stash) dispose(cell, entry, "stash-lost", reason)
  for (let sender = senders.shift(); sender !== undefined; sender = senders.shift()) {
    if (!sender.waiting) continue
    deadLetter(cell, sender.message, "terminated")
    sender.resume()
  }
}

/** Reports the message whose handler crashed as a dead letter. It is never handled again. */
export const poison = (cell: Cell, reason: Reason): void => {
  const entry = cell.current
  cell.current = undefined
  if (entry === undefined) return
  if (cell.extras !== undefined) cell.extras.stash = cell.extras.stash.filter((other) => other !== entry)
  dispose(cell, entry, "poison", reason)
}

const dispose = (cell: Cell, entry: Tagged, as: DeadLetterReason, reason: Reason): void => {
  if (entry instanceof Note) {
    if (entry.message !== undefined) deadLetter(cell, entry.message, as)
    return entry.handled?.()
  }
  if (entry instanceof Ask) release(cell, entry)
  if (entry instanceof Ask && !entry.isWanted()) return entry.deadlines.remove(entry)
  deadLetter(cell, entry, as)
  if (entry instanceof Ask && !entry.isForwarded) endAsk(entry, reason)
}

export const unknownTag = (message: Tagged): Reason => ({
  _tag: "Failed",
  cause: Cause.die(new Error(`no handler for ${message._tag}`))
})

/** Drops a message because the mailbox is full. An ask whose asker no longer waits does not count as lost. */
export const lose = (cell: Cell, entry: Tagged): void => {
  if (entry instanceof Ask && !entry.isWanted()) return entry.deadlines.remove(entry)
  deadLetter(cell, entry, "overflow")
  if (!(entry instanceof Ask)) return
  const { capacity } = cell.options.mailbox
  entry.end(Exit.fail(new MailboxFull({ address: cell.address, capacity, mayHaveRun: entry.mayHaveRun })))
}

export const endAsk = (ask: Ask, reason: Reason): void => {
  ask.end(Exit.fail(new ActorTerminated({ address: ask.target.address, reason, mayHaveRun: ask.mayHaveRun })))
}

export const deadLetter = (cell: Cell, entry: Tagged, reason: DeadLetterReason, isRefused = false): void =>
  cell.system.deadLetter(cell, entry instanceof Ask ? entry.message : entry, reason, isRefused)
