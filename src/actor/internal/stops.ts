/** What keeps a clean stop from losing messages silently: the wait of a closing system, and the count of the rest. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Standstill from "../../time/Standstill.js"
import type { Cell, System } from "./Cell.js"
import type { Children } from "./Children.js"
import { Note } from "./Envelope.js"
import { BUSY, READY } from "./Status.js"

/** The part of an actor's `shutdown` for which a closing system lets it work on. The rest is for its last handler. */
const settlingShare = 0.8

/** The number of times that a closing system waits for the mailboxes. Actors may keep each other busy forever. */
const maxRounds = 16

/** Whether a stop lets the actor handle its mailbox. */
const drains = ({ halt, options, verdict }: Cell): boolean =>
  options.drain !== "dead-letter" && !halt && verdict === undefined

/** Whether a stop would still let the actor handle messages. Until it has, its supervision stays in force. */
export const hasBacklog = (cell: Cell): boolean =>
  drains(cell) && (cell.mailbox.length > cell.notes || (cell.extras?.senders.length ?? 0) > 0)

/** Returns what is left of the time for a stop, after the wait of a closing system. */
export const timeLeft = ({ settlingMillis }: System, millis: number): number =>
  millis - Math.min(settlingMillis, settlingShare * millis)

/**
 * Waits until the actors have handled their messages, and those that they tell each other meanwhile. No actor stops
 * before that, so the order of their starts does not matter. Returns undefined if none has work.
 *
 * Each round puts a marker into the mailboxes of the busy actors, and ends when they have reached it, or when the time of
 * one of them is over.
 */
export const settle = (system: System, roots: Children<Cell>, limit: number): Effect.Effect<void> | undefined => {
  const began = system.now()
  // `passed` is the last deadline that has passed; a TestClock may stand still meanwhile
  const round = (number: number, passed: number): Effect.Effect<void> | undefined => {
    const busy = number > maxRounds ? [] : findBusy(roots, limit, []).filter(({ millis }) => millis > passed)
    if (busy.length === 0) return undefined

    const caughtUp = new Microtask.Latch()
    let behind = busy.length
    const onMarker = (): void => {
      if (--behind === 0) caughtUp.openUnsafe()
    }
    for (const { cell } of busy) cell.note(new Note(() => undefined, onMarker))

    const first = busy.reduce((least, { millis }) => Math.min(least, millis), Infinity)
    const deadline = Standstill.deadline(Math.max(0, began + first - system.now()))
    return Effect.flatMap(
      Effect.raceFirst(Effect.as(caughtUp.await, passed), Effect.as(deadline, first)),
      (passed) => round(number + 1, passed) ?? Effect.void
    )
  }
  return round(1, 0)
}

/** An actor that has work, and the time for which a closing system waits for it. */
interface Busy {
  readonly cell: Cell
  readonly millis: number
}

/** Adds the busy actors of a tree to `found`. No actor has more time than its parent. */
const findBusy = (cells: Children<Cell> | undefined, limit: number, found: Array<Busy>): Array<Busy> => {
  for (let cell = cells?.youngest; cell !== undefined; cell = cell.elder) {
    const millis = Math.min(limit, cell.options.shutdownMillis)
    const isWorking = cell.status === READY || (cell.status === BUSY && cell.current !== undefined)
    if (hasBacklog(cell) || (isWorking && drains(cell))) found.push({ cell, millis: settlingShare * millis })
    findBusy(cell.children, millis, found)
  }
  return found
}

/** Returns the outermost actor whose stop includes this one and has not ended yet. */
export const stopOf = (cell: Cell | undefined): Cell | undefined => {
  if (cell === undefined) return undefined
  return stopOf(cell.parent) ?? (cell.stopRequested && cell.terminated === undefined ? cell : undefined)
}

/** A number of messages, and the path of the actor that lost the first. */
interface Count {
  readonly first: string
  messages: number
}

const textOf = ({ messages }: Count): string => `${messages} ${messages === 1 ? "message" : "messages"}`

/** Counts the messages that one stop drops: those that were waiting, and those that came too late. */
export class Drops {
  private waiting: Count | undefined = undefined
  private refused: Count | undefined = undefined

  add(cell: Cell, isRefused: boolean): void {
    const count = this[isRefused ? "refused" : "waiting"] ??= { first: cell.path, messages: 0 }
    count.messages++
  }

  warning(stop: string): Effect.Effect<void> {
    const { refused, waiting } = this
    const parts = [
      waiting && `${stop} has dropped ${textOf(waiting)}, first at ${waiting.first}. To handle them, pass a longer ` +
        "`shutdown` to `spawn`. `self.stop()` handles them only with drain: \"process\"",
      refused && `${stop} has refused ${textOf(refused)} that came after it began, first at ${refused.first}. ` +
        "To avoid that, stop the senders first",
      "To drop messages on purpose, spawn with drain: \"dead-letter\""
    ]
    return ObservedLog.warning(parts.filter((part) => part !== undefined).join(". "))
  }
}
