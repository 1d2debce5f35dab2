/** The message of `onWake`. Nothing stores it, so it never becomes a dead letter: its activation tries it again. */
import type * as records from "../rows/records.js"
import type { Identity } from "../step/Origin.js"
import type { Refused } from "../step/Result.js"
import { Item } from "./Item.js"
import type { Actor } from "./types.js"

const retryMillis = 5_000

export class WakeItem extends Item {
  readonly source = "wake"
  readonly delivery = undefined
  readonly call = undefined
  readonly trace = undefined

  /** Each wake has another `id`, and so is another piece of work. */
  constructor(private readonly actor: Actor, readonly message: records.Value, private readonly id: string) {
    super()
  }

  identity(): Identity {
    return { name: this.id }
  }

  override onRefusal(actor: Actor, { detail }: Refused): void {
    this.giveUp(actor, detail)
  }

  /** The later attempts keep the count of crashes, so each gets no backoff of its own, and does not hold the mailbox. */
  override giveUp(actor: Actor, text: string): boolean {
    const next = new WakeItem(actor, this.message, this.id)
    next.crashes = this.crashes
    next.restarts = this.restarts
    actor.finish(this)
    actor.epoch.env.tasks.warn(`wake ${actor.type.name}`, `onWake of ${actor.name} is tried again: ${text}`)
    actor.retryLater(next, retryMillis)
    return true
  }

  onDeclined(reason: records.Refusal): void {
    if (reason === "Paused") this.actor.isAwake = false // it runs before the first message after the pause
  }
}
