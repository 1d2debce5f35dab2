/**
 * The less frequent operations on messages: waiting for room, stashing, late answers, and the disposal of messages that
 * will not be handled.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { ActorTerminated, MailboxFull } from "../ActorError.js"
import type { DeadLetterReason } from "../DeadLetters.js"
import type { Reason } from "../DeathWatch.js"
import type { Mailbox } from "../Mailbox.js"
import type { Cell, Extras, Sender } from "./Cell.js"
import { Declared } from "./DeclaredFailures.js"
import { Answered, Ask, Delivery, isLater, Note } from "./Envelope.js"
import type { Tagged } from "./types.js"

/**
 * The capacity of an unbounded mailbox: more messages than memory can hold, but still a small integer, unlike
 * `Infinity`.
 */
const most = 0x3fffffff

/** Returns the capacity of a mailbox as a small integer. */
export const capacityOf = (mailbox: Mailbox): number => Math.min(mailbox.capacity, most)

/** Drops the oldest user message if the policy is `drop-oldest`. Returns whether there is room. */
export const makeRoom = (cell: Cell): boolean => {
  if (cell.options.mailbox.overflow !== "drop-oldest") return false
  const oldest = cell.mailbox.take((letter) => !(letter instanceof Note))
  if (oldest === undefined) return false // the stash takes all the room
  lose(cell, oldest)
  return true
}

/** Waits until the mailbox has room, and then adds the message. */
export const enterLater = (cell: Cell, message: Tagged): Effect.Effect<void> =>
  Effect.async<void>((resume) => {
    const sender = { message, resume: () => resume(Effect.void), waiting: true }
    enter(cell, sender) // there may be room: Effect may have run other fibers in between
    return Effect.sync(() => {
      sender.waiting = false
    })
  })

/** Adds the message of a sender now if there is room, and otherwise after those of the senders that wait. */
export const enter = (cell: Cell, sender: Sender): void => {
  if (!cell.accepting || cell.mailbox.length < cell.bound) {
    cell.tell(sender.message)
    return sender.resume()
  }
  cell.more.senders.push(sender)
  cell.bound = 0
}

/** Admits waiting senders in order, as far as there is room. */
export const admit = (cell: Cell, { senders, stash }: Extras): void => {
  const capacity = capacityOf(cell.options.mailbox) - stash.length + cell.notes
  while (senders.length > 0 && cell.mailbox.length < capacity) {
    const sender = senders.shift()!
    if (!sender.waiting) continue
    cell.mailbox.push(sender.message)
    sender.resume()
  }
  cell.bound = senders.length > 0 ? 0 : capacity
}

/** Stashes the current message. Returns false if the mailbox and the stash are full. */
export const stash = (cell: Cell, message: Tagged): boolean => {
  const { stash } = cell.more
  if (cell.mailbox.length - cell.notes + stash.length >= cell.options.mailbox.capacity) return false
  const letter = cell.current instanceof Ask && cell.current.message === message ? cell.current : message
  if (letter instanceof Ask) letter.stashed = true
  if (letter instanceof Delivery) letter.isStarted = false
  stash.push(letter)
  if (cell.bound > 0) cell.bound--
  return true
}

/** Moves the stashed messages to the front of the mailbox. */
export const unstashAll = (cell: Cell): void => {
  if (cell.extras === undefined) return
  const { stash } = cell.extras
  cell.extras.stash = []
  for (const letter of stash.toReversed()) {
    if (letter instanceof Ask) letter.stashed = false
    cell.mailbox.unshift(letter)
  }
  admit(cell, cell.extras)
}

/** Processes the result of a request's handler: an answer, a declared failure, or `later`. */
export const conclude = (cell: Cell, letter: Tagged, outcome: Answered<unknown, unknown> | Declared): void => {
  if (outcome instanceof Answered && isLater(outcome)) {
    if (!(letter instanceof Ask)) cell.more.lapsed.add(letter) // the request was told, not asked
    else if (letter.pending && !letter.stashed) owe(cell, letter)
  } else if (letter instanceof Ask) {
    if (letter.answered) deadLetter(cell, letter, "answered-twice")
    else letter.end(outcome instanceof Declared ? Exit.fail(outcome.error) : Exit.succeed(outcome.value))
  }
}

/** Stores a request that will be answered later. */
const owe = (cell: Cell, ask: Ask): void => {
  const { owed } = cell.more
  const same = owed.get(ask.message)
  if (same === undefined) owed.set(ask.message, [ask])
  else same.push(ask)
}

/**
 * Answers a request whose handler returned `later`, or the request that is being handled. If the same request object
 * was asked several times, this answers the oldest ask. A second answer becomes a dead letter. An answer after the
 * timeout is dropped.
 */
export const reply = (cell: Cell, message: Tagged, exit: Exit.Exit<unknown, unknown>): void => {
  const same = cell.extras?.owed.get(message)
  const ask = same?.shift()
  if (ask !== undefined) {
    if (same!.length === 0) cell.extras!.owed.delete(message)
    ask.end(exit)
    return
  }
  const { current } = cell
  if (current instanceof Ask && current.message === message && !current.answered) {
    current.answered = true
    current.end(exit)
  } else if (cell.extras?.lapsed.has(message) !== true) cell.system.deadLetter(cell, message, "answered-twice")
}

/** Removes an ask that timed out. A later answer is dropped. */
export const lapse = (ask: Ask): void => {
  const { message, target: { extras } } = ask
  const same = extras?.owed.get(message)
  if (extras === undefined || same === undefined) return
  const others = same.filter((other) => other !== ask)
  if (others.length === 0) extras.owed.delete(message)
  else extras.owed.set(message, others)
  extras.lapsed.add(message)
}

/** Fails the unanswered requests of an instance that has ended. */
export const forgetOwed = (cell: Cell, reason: Reason): void => {
  if (cell.extras === undefined) return
  for (const [message, asks] of cell.extras.owed) {
    for (const ask of asks) endAsk(ask, reason)
    cell.extras.lapsed.add(message)
  }
  cell.extras.owed.clear()
}

/** Disposes of all messages of an actor that has terminated. */
export const disposeAll = (cell: Cell, reason: Reason): void => {
  for (let letter = cell.mailbox.shift(); letter !== undefined; letter = cell.mailbox.shift()) {
    dispose(cell, letter, "terminated", reason)
  }
  if (cell.extras === undefined) return
  const { senders, stash } = cell.extras
  cell.extras.stash = []
  for (const letter of stash) dispose(cell, letter, "stash-lost", reason)
  for (let sender = senders.shift(); sender !== undefined; sender = senders.shift()) {
    if (!sender.waiting) continue
    deadLetter(cell, sender.message, "terminated")
    sender.resume()
  }
}

/** Reports the message whose handler crashed as a dead letter. It is never handled again. */
export const poison = (cell: Cell, reason: Reason): void => {
  const letter = cell.current
  cell.current = undefined
  if (letter === undefined) return
  if (cell.extras !== undefined) cell.extras.stash = cell.extras.stash.filter((other) => other !== letter)
  dispose(cell, letter, "poison", reason)
}

const dispose = (cell: Cell, letter: Tagged, as: DeadLetterReason, reason: Reason): void => {
  if (letter instanceof Note) {
    if (letter.message !== undefined) deadLetter(cell, letter.message, as)
    return letter.handled?.()
  }
  if (letter instanceof Ask && !letter.isWanted()) return letter.deadlines.remove(letter)
  deadLetter(cell, letter, as)
  if (letter instanceof Ask) endAsk(letter, reason)
}

export const unknownTag = (message: Tagged): Reason => ({
  _tag: "Failed",
  cause: Cause.die(new Error(`no handler for ${message._tag}`))
})

/** Drops a message because the mailbox is full. An ask whose asker no longer waits does not count as lost. */
export const lose = (cell: Cell, letter: Tagged): void => {
  if (letter instanceof Ask && !letter.isWanted()) return letter.deadlines.remove(letter)
  deadLetter(cell, letter, "overflow")
  if (!(letter instanceof Ask)) return
  letter.end(Exit.fail(new MailboxFull({ address: cell.address, capacity: cell.options.mailbox.capacity })))
}

export const endAsk = (ask: Ask, reason: Reason): void => {
  ask.end(Exit.fail(new ActorTerminated({ address: ask.target.address, reason })))
}

export const deadLetter = (cell: Cell, letter: Tagged, reason: DeadLetterReason): void =>
  cell.system.deadLetter(cell, letter instanceof Ask ? letter.message : letter, reason)
