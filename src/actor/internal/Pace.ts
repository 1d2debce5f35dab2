/**
 * Divides the starts, registrations and terminations of very many actors into slices. In each turn of the event loop they take half of
 * `maxMillis`, in addition to the messages, and continue in the next turn. Effect's own scheduler yields after 2,048
 * operations, however long they take: 10,000 terminations took one turn of 150 ms.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../fibers/Microtask.js"
import type { Turns } from "../Dispatcher.js"
import { type AnyFiber, canWait } from "./fiber.js"
import { Ring } from "./Ring.js"

/**
 * The number of waiting fibers that continue between two readings of the clock. If all continued in each turn, most of
 * them would only wait again.
 */
const released = 16

/** The number of operations of a loop between two readings of the clock. */
const unchecked = 16

export class Pace {
  private readonly waiting = new Ring<() => void>()
  /** When this work began in the current turn. */
  private began: number | undefined = undefined

  private isReleasing = false
  private operations = 0

  constructor(private readonly turns: Turns) {}

  /** Returns whether the time for this turn is used up. */
  isOver(): boolean {
    if (this.began !== undefined) return this.turns.now() - this.began > this.turns.maxMillis / 2
    this.began = this.turns.now()
    this.turns.later(this.onTurn)
    return false
  }

  readonly nextTurn: Effect.Effect<void> = Microtask.callback((resume) => {
    this.waiting.push(() => resume(Effect.void))
    if (this.isReleasing) return
    this.isReleasing = true
    this.turns.later(this.release)
  })

  /** Runs between two steps. Waits for the next turn if the time is used up. */
  readonly step: Effect.Effect<void> = Effect.suspend(() => this.isOver() ? this.nextTurn : Effect.void)

  /** Like `step`, before an operation that a program may repeat in a loop of its own. */
  readonly inLoop: Effect.Effect<void> = Effect.withFiber((fiber) =>
    ++this.operations % unchecked === 0 && this.isOver() && canWait(fiber as AnyFiber) ? this.nextTurn : Effect.void
  )

  private readonly release = (): void => {
    const next = Array.from({ length: Math.min(released, this.waiting.length) }, () => this.waiting.shift()!)
    const isLast = this.waiting.length === 0
    this.isReleasing = !isLast
    for (const resume of next) resume()
    if (!isLast) this.turns.soon(() => this.isOver() ? this.turns.later(this.release) : this.release())
  }

  private readonly onTurn = (): void => {
    this.began = undefined
  }
}
