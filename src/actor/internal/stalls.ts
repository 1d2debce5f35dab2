/**
 * Keeps a restart or a stop from waiting for an actor that is waiting for it.
 *
 * An actor is *stalled* while it waits for its restart, or for the start or the termination of another actor. It takes no message until
 * certain instances have ended or begun. If one of those waits for it, directly or through other actors, that wait is
 * ended: an ask fails, a tell enters beyond the capacity, and a wait for its termination is given up.
 *
 * Each fiber of an instance that has to end counts as that instance, because none of them could live to see an answer.
 * Of other actors, only the fiber of the handlers counts (see `waits.ts`).
 */
import * as Cause from "effect/Cause"
import type { Reason } from "../DeathWatch.js"
import { maxExcess, roomOf, withdraw } from "./Capacity.js"
import type { Awaited, Cell, Sender, System } from "./Cell.js"
import { Ask, type Target } from "./Envelope.js"
import { soon } from "./fiber.js"
import { deadLetter, endAsk, lapse } from "./MailboxSlowPath.js"
import { BUSY, CLOSED, GATED } from "./Status.js"

type Wait = Ask | Sender

/** Called when an actor has begun to wait for an answer of `target`, or for room in its mailbox. */
export const onWait = (target: Target, wait: Wait): void => {
  const owner = ownerOf(wait)
  if (target.status < BUSY || owner === undefined || !isCell(target) || !isOpen(wait)) return
  // the most frequent case needs no search
  if (isStalled(target) && awaitedBy(target).ending.some((root) => isWithin(owner, root))) end(target, wait)
  else checkBehind(target)
}

/** Checks the stalled actors among this one and those that it waits for. */
export const checkBehind = (first: Cell): void => {
  if (first.status !== GATED && first.asking === undefined && first.extras === undefined) return
  const reached = new Set([first])
  for (const cell of reached) {
    if (isStalled(cell)) check(cell)
    for (const next of targetsOf(cell)) reached.add(next)
  }
}

/** Called when a restart, a stop or a start has begun to wait for other instances. */
export const checkAll = (system: System): void => system.stalled.forEach(check)

const due = new WeakSet<Cell>()

/** Ends the waits for a stalled actor that hold it up. It does so in a task, which serves many calls. */
export const check = (cell: Cell): void => {
  if (due.has(cell)) return
  due.add(cell)
  soon(() => {
    due.delete(cell)
    const waits = isStalled(cell) ? waitsAt(cell) : undefined
    if (waits === undefined || waits.length + (cell.watchers?.size ?? 0) === 0) cell.system.stalled.delete(cell)
    else {
      cell.system.stalled.add(cell)
      endCycles(cell, waits)
    }
  })
}

export const isWithin = (cell: Cell | undefined, root: Cell): boolean =>
  cell !== undefined && (cell === root || isWithin(cell.parent, root))

const isCell = (target: Target): target is Cell => "siblings" in target

const ownerOf = (wait: Wait) => wait.owner as Cell | undefined // only an actor of this process has fibers

const isOpen = (wait: Wait): boolean => wait instanceof Ask ? wait.isWanted() && !wait.isForwarded : wait.waiting

const isStalled = ({ extras, status }: Cell): boolean => status === GATED || extras?.attended !== undefined

/** Returns the instances for which an actor is stalled. */
const awaitedBy = (cell: Cell): Awaited => {
  const awaited: Awaited = { ending: [], beginning: [] }
  const attended = cell.extras?.attended
  // a start that has failed ends like a stop
  if (attended !== undefined && (cell.more.endWait !== undefined || attended.status === CLOSED)) {
    awaited.ending.push(attended)
  }
  if (cell.status === GATED) {
    awaited.ending.push(cell)
    cell.group?.addAwaited?.(cell, awaited)
  }
  return awaited
}

/** Returns the actors for which the handler, `initial`, `stopping` or a finalizer of an actor waits. */
const targetsOf = ({ asking, extras }: Cell): Array<Cell> => {
  const targets: Array<Target> = [...extras?.receivers ?? []]
  if (asking !== undefined && isOpen(asking)) targets.push(asking.target)
  if (extras?.attended !== undefined) targets.push(extras.attended)
  return targets.filter(isCell)
}

/** Returns the open asks and tells of actors to this one. */
const waitsAt = ({ current, extras, mailbox }: Cell): Array<Wait> => {
  const owed = [...extras?.owed.values() ?? []].flatMap((asks) => asks.toArray())
  const asks = [current, ...mailbox.toArray(), ...extras?.stash ?? [], ...owed].filter((entry) => entry instanceof Ask)
  return [...asks, ...extras?.senders.toArray() ?? []].filter((wait) => wait.owner !== undefined && isOpen(wait))
}

const endCycles = (stalled: Cell, waits: ReadonlyArray<Wait>): void => {
  const reached = new Set([stalled])
  const ending = new Set<Cell>()
  const addEnding = (cell: Cell): void => {
    if (ending.has(cell)) return
    ending.add(cell)
    if (cell.status >= BUSY) reached.add(cell)
    cell.children?.inStartOrder().forEach(addEnding)
  }
  // the loop also visits the entries that it adds
  for (const cell of reached) {
    const awaited = awaitedBy(cell)
    awaited.ending.forEach(addEnding)
    for (const next of [...awaited.beginning, ...targetsOf(cell)]) reached.add(next)
  }

  for (const wait of waits) {
    const owner = ownerOf(wait)!
    const isOfHandler = wait instanceof Ask ? owner.asking === wait : owner.extras?.receivers?.has(stalled) === true
    if (isOpen(wait) && (ending.has(owner) || (isOfHandler && reached.has(owner)))) end(stalled, wait)
  }
  for (const { extras } of reached) if (extras?.attended === stalled) extras.endWait?.()
}

const end = (stalled: Cell, wait: Wait): void => {
  if (wait instanceof Ask) {
    if (!wait.mayHaveRun) deadLetter(stalled, wait, "terminated", true)
    lapse(wait)
    return endAsk(wait, reasonOf(stalled, ownerOf(wait)!))
  }
  withdraw(stalled, wait)
  if (roomOf(stalled) > -maxExcess) stalled.enqueue(wait.message)
  else deadLetter(stalled, wait.message, "overflow")
  wait.resume()
}

const reasonOf = ({ extras, status }: Cell, asker: Cell): Reason => {
  const what = status === GATED ? "its restart" : `it waits for ${extras?.attended?.path}, which`
  return { _tag: "Failed", cause: Cause.die(new Error(`${what} is waiting for the asker, ${asker.path}`)) }
}
