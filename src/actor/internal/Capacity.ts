/**
 * The room in a mailbox: senders that wait for it, and asks that give it up.
 *
 * An ask whose asker has left takes no room. It stays in the mailbox or the stash without counting, until the actor
 * reaches it or such asks are the majority. It costs two closures to learn that an asker leaves, so only stashed asks
 * and those to an actor that was once full are observed.
 */
import type { Mailbox } from "../Mailbox.js"
import { onLeave } from "./actorFiber.js"
import type { Cell, Extras, Sender } from "./Cell.js"
import { Ask } from "./Envelope.js"
import type { Tagged } from "./types.js"

/**
 * The capacity of an unbounded mailbox: more messages than memory can hold, but still a small integer, unlike
 * `Infinity`.
 */
const most = 0x3fffffff

/** The number of messages by which an actor that must not wait may exceed the capacity of a mailbox. */
export const maxExcess = 65_536

/** Returns the capacity of a mailbox as a small integer. */
export const capacityOf = (mailbox: Mailbox): number => Math.min(mailbox.capacity, most)

/** Returns the number of messages for which the mailbox and the stash have room. */
export const roomOf = (cell: Cell): number => {
  const { stash, vacated } = cell.more
  return capacityOf(cell.options.mailbox) - (cell.mailbox.length - cell.notes + stash.length - vacated)
}

/** Returns the number of entries in the mailbox that still count. */
export const waitingIn = ({ extras, mailbox }: Cell): number =>
  (extras?.vacated ?? 0) === 0 ? mailbox.length : mailbox.toArray().filter((entry) => !isVacated(entry)).length

const isVacated = (entry: Tagged): entry is Ask => entry instanceof Ask && entry.place === "vacated"

/** Adds the message of a sender now if there is room, and otherwise after those of the senders that wait. */
export const enter = (cell: Cell, sender: Sender): void => {
  if (cell.accepting && cell.mailbox.length >= cell.bound) observe(cell)
  if (!cell.accepting || cell.mailbox.length < cell.bound) {
    sender.waiting = false
    cell.tell(sender.message)
    return sender.resume()
  }
  cell.more.senders.push(sender)
  cell.bound = 0
}

/** Removes a sender that no longer waits. */
export const withdraw = ({ more }: Cell, sender: Sender): void => {
  sender.waiting = false
  if (2 * ++more.formerSenders <= more.senders.length) return
  more.formerSenders = 0
  more.senders.retain(({ waiting }) => waiting)
}

/** Admits waiting senders in order, as far as there is room. */
export const admit = (cell: Cell, { senders }: Extras): void => {
  while (senders.length > 0 && roomOf(cell) > 0) {
    const sender = senders.shift()!
    if (!sender.waiting) continue
    sender.waiting = false
    cell.enqueue(sender.message)
    sender.resume()
  }
  cell.bound = senders.length > 0 ? 0 : cell.mailbox.length + roomOf(cell)
}

/** Called when the mailbox is full. Begins to observe its asks, and frees the places of those without an asker. */
export const observe = (cell: Cell): void => {
  const { more } = cell
  if (more.isCrowded) return
  more.isCrowded = true
  for (const entry of cell.mailbox.toArray()) if (entry instanceof Ask && entry.place === undefined) hold(cell, entry)
}

/** Makes an ask in the mailbox or the stash give up its place when its asker leaves. */
export const hold = (cell: Cell, ask: Ask): void => {
  ask.place = "held"
  if (!ask.isWanted()) return vacate(cell, ask)
  if (ask.isObserved) return
  ask.isObserved = true
  onLeave(ask, () => vacate(cell, ask))
}

/** Called when an observed ask is taken from the mailbox or the stash. */
export const release = (cell: Cell, ask: Ask): void => {
  if (ask.place === "vacated") {
    cell.more.vacated--
    cell.bound--
  }
  ask.place = undefined
}

const vacate = (cell: Cell, ask: Ask): void => {
  if (ask.place !== "held") return
  const { mailbox, more } = cell
  ask.place = "vacated"
  ask.deadlines.remove(ask)
  if (2 * ++more.vacated > mailbox.length + more.stash.length) {
    mailbox.retain(stays)
    more.stash = more.stash.filter(stays)
    more.vacated = 0
  }
  admit(cell, more)
}

/** Returns whether an entry counts. If not, the caller removes it. */
const stays = (entry: Tagged): boolean => {
  if (!isVacated(entry)) return true
  entry.place = undefined
  return false
}
