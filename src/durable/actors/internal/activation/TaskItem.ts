/** A step of the runtime, for an operator or for background work. It also runs at an actor whose state cannot be read. */
import type * as Effect from "effect/Effect"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { Draft } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import type { Identity } from "../step/Origin.js"
import { Item } from "./Item.js"
import { type Actor, type Admission, taken, waitFor } from "./types.js"

export interface Task extends Pick<Input, "rewrites" | "state"> {
  /** The request of an operator. Such a task passes all waiting messages. */
  readonly delivery?: Delivery
  /** Reads what `edit` needs. It runs when all earlier steps are durable, and the mailbox waits for it. */
  readonly load?: (row: records.ActorRow) => Effect.Effect<void, unknown>
  /** Returns why the step must not be taken on this row. It requires a `delivery`. */
  readonly conflict?: (row: records.ActorRow) => string | undefined
  readonly edit: (draft: Draft) => void
  /** Called when the step is durable, or with the reason for which the step was not taken. */
  readonly onEnd?: (problem?: string) => void
}

export class TaskItem extends Item {
  readonly source = "runtime"
  readonly message = undefined
  readonly call = undefined
  readonly trace = undefined
  readonly delivery: Delivery | undefined
  readonly isUrgent: boolean
  readonly rewrites: Task["rewrites"]
  readonly state: Task["state"]
  /** The last step before `load` has run. An urgent task can pass this one afterwards, and change what it has read. */
  private loadedAfter: number | undefined = undefined

  constructor(private readonly epoch: Epoch, private readonly task: Task) {
    super()
    this.delivery = task.delivery
    this.isUrgent = task.delivery !== undefined
    this.rewrites = task.rewrites
    this.state = task.state
  }

  identity(): Identity {
    return { name: "" }
  }

  admit(actor: Actor): Admission | undefined {
    const { epoch, task: { conflict, load } } = this
    const { row, ticket } = actor.memory
    if (load !== undefined && this.loadedAfter !== ticket) {
      this.loadedAfter = ticket
      return waitFor(
        "the store",
        (resume) => void epoch.step({ onCommitted: () => epoch.env.reads.insist(actor, load(row), resume) })
      )
    }
    const detail = conflict?.(row)
    if (detail === undefined) return undefined
    actor.finish(this)
    epoch.reply(this.delivery!, { _tag: "Conflict", detail })
    return taken
  }

  override begin(draft: Draft): void {
    this.task.edit(draft)
  }

  committed(): void {
    this.task.onEnd?.()
  }

  onDeclined(reason: records.Refusal, detail: string): void {
    this.task.onEnd?.(detail)
    if (this.delivery !== undefined) this.epoch.decline(this.delivery, reason, detail)
  }
}
