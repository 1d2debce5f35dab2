/**
 * The workers of one queue at one node. If they keep asking for the next item as soon as they have settled one, the call that
 * settles also takes the next. An item that no worker asks for at once goes back to the queue.
 */
import * as Effect from "effect/Effect"
import type { Target } from "../../../actors/internal/calls/calls.js"
import { ask } from "./calls.js"
import { release } from "./Claim.js"
import { type Ending, type Lease, Settle, SettleAndTake } from "./declaration.js"

/** The number of takes in a row that must have followed the end of an item at once. */
const minStreak = 8

/** A worker must ask within this number of turns of the event loop. `Effect.forever` lets one pass. */
const maxTurns = 3

/** What the call that has settled an item has taken: an item, null if none was ready, or undefined if it has not tried. */
type Next = Lease | null | undefined

export class Loop {
  private streak = 0
  private turn = 0
  private isCounting = false
  /** One entry for each item that has just been settled, until a worker asks again. */
  private readonly open: Array<
    { readonly next: Next; readonly turn: number; readonly onEnd: (() => void) | undefined }
  > = []

  constructor(private readonly queue: Target, private readonly maxAttempts: number) {}

  /** Call it when a worker asks for an item. */
  next(): Next {
    const first = this.queue.node.env.shutdown.holdsWork ? undefined : this.open.shift()
    if (first === undefined) return undefined
    this.streak++
    first.onEnd?.()
    return first.next
  }

  /** After a failure it sends the outcome alone, which is safe to repeat. */
  settle(ending: Ending, timeout: number): Effect.Effect<void, Error> {
    const { maxAttempts, queue } = this
    const { node, type } = queue
    const { releases, settings, shutdown } = node.env
    const alone = () => Effect.as(ask(queue, new Settle(ending), { timeout }), undefined)
    // a process that exits would use up the only attempt of an item that nobody has asked for
    const takesNext = this.streak >= minStreak && maxAttempts > 1 && !shutdown.hasBegun && !releases.hasOther(type)
    if (!takesNext) return Effect.map(alone(), () => this.keep(undefined))

    const options = { timeout: Math.min(settings.timeout, timeout / 3) }
    return ask(queue, new SettleAndTake({ ...ending, maxAttempts }), options).pipe(
      Effect.map(({ taken }) => taken),
      Effect.catch(alone),
      Effect.map((next) => this.keep(next))
    )
  }

  private keep(next: Next): void {
    const { shutdown, tasks } = this.queue.node.env
    this.open.push({ next, turn: this.turn, onEnd: next ? shutdown.unclaimed.add({ cutOff: () => {} }) : undefined })
    if (!this.isCounting) tasks.soon(() => this.endTurn())
    this.isCounting = true
  }

  private endTurn(): void {
    const { open, queue } = this
    const { tasks } = queue.node.env
    this.turn++
    while (open.length > 0 && this.turn - open[0]!.turn >= maxTurns) {
      const { next, onEnd } = open.shift()!
      this.streak = 0
      if (next) tasks.run(release(queue, next), onEnd)
    }
    this.isCounting = open.length > 0
    if (this.isCounting) tasks.soon(() => this.endTurn())
  }
}
